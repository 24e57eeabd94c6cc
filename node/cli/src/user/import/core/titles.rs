//! The titles of columns that hold something about people.

use std::collections::HashMap;
use std::sync::LazyLock;

use super::fold;

/// The content of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Field {
    User,
    Name,
    FirstName,
    LastName,
    MailAddress,
    Password,
    /// Identifies people, if it does not only number the rows.
    Number,
}

impl Field {
    /// As users read it.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::User | Self::Number => "user id",
            Self::Name => "name",
            Self::FirstName => "first name",
            Self::LastName => "last name",
            Self::MailAddress => "mail address",
            Self::Password => "password",
        }
    }
}

/// English, German, French, Spanish, Chinese, and the titles of exports from directories.
const TITLES: &[(Field, &str)] = &[
    (
        Field::User,
        "user | user id | user name | login | login id | login name | logon name | account | account name | \
         uid | sAMAccountName | Benutzer | Benutzername | Benutzer-ID | Benutzerkennung | Benutzerkonto | \
         Kennung | Anmeldename | Nutzer | Nutzername | Kürzel | utilisateur | nom d'utilisateur | \
         identifiant | identifiant utilisateur | compte | usuario | nombre de usuario | ID de usuario | \
         cuenta | 用户 | 用户名 | 用户ID | 登录名 | 登录账号 | 账号 | 账户 | 帐号 | 帐户",
    ),
    (
        Field::Name,
        "name | full name | display name | employee | employee name | staff name | person | \
         Vor- und Nachname | Vorname und Name | Name, Vorname | vollständiger Name | Anzeigename | \
         Mitarbeiter | Mitarbeiterin | Mitarbeiter/in | Mitarbeiter/-in | Mitarbeitername | nom | \
         nom complet | nom et prénom | prénom et nom | nom prénom | employé | collaborateur | nombre | \
         nombre completo | nombre y apellido | nombre y apellidos | apellidos y nombre | empleado | 姓名 | \
         名字 | 员工 | 员工姓名 | 真实姓名 | 显示名 | 显示名称",
    ),
    (
        Field::FirstName,
        "first name | given name | forename | first | Vorname | Rufname | prénom | prénoms | nombres | \
         nombre de pila | primer nombre | 名",
    ),
    (
        Field::LastName,
        "last name | surname | family name | last | Nachname | Familienname | Zuname | nom de famille | \
         apellido | apellidos | primer apellido | 姓 | 姓氏",
    ),
    (
        Field::MailAddress,
        "e-mail | mail | e-mail address | mail address | work e-mail | business e-mail | primary e-mail | \
         user principal name | UPN | E-Mail-Adresse | Mailadresse | dienstliche E-Mail | courriel | \
         adresse e-mail | adresse mail | adresse électronique | adresse courriel | mél | correo | \
         correo electrónico | dirección de correo | dirección de correo electrónico | 邮箱 | 邮箱地址 | 邮件 | \
         邮件地址 | 电子邮件 | 电子邮箱 | 电子邮件地址",
    ),
    (
        Field::Password,
        "password | pass | pw | pwd | initial password | first password | start password | Passwort | \
         Kennwort | Startpasswort | Initialpasswort | mot de passe | mdp | contraseña | clave | 密码 | 初始密码 | \
         口令",
    ),
    (
        Field::Number,
        "ID | employee ID | employee number | employee no. | staff ID | staff number | staff no. | \
         personnel number | personnel no. | Personalnummer | Personal-Nr. | Mitarbeiternummer | matricule | \
         número de empleado | 工号 | 员工编号 | 员工ID",
    ),
];

static FIELDS: LazyLock<HashMap<String, Field>> = LazyLock::new(|| {
    let titles = |(field, titles): &(Field, &'static str)| {
        let field = *field;
        titles.split('|').map(move |title| (fold::letters(title), field))
    };
    TITLES.iter().flat_map(titles).collect()
});

/// The field with this title, in any case and with any punctuation.
pub(super) fn field(title: &str) -> Option<Field> {
    // Exports add notes such as "[Required]".
    let title = title.split(['(', '[', '\u{ff08}']).next().unwrap_or_default();
    FIELDS.get(&fold::letters(title)).copied()
}
