//! An office's directory: a real OpenLDAP on loopback, with a certificate of the office's own authority.

use std::fs;
use std::io::Write;
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use tempfile::TempDir;

use crate::outside::free_port;
use crate::{secret, until};

const PROGRAM: &str = "/usr/sbin/slapd";
pub const BIND_DN: &str = "cn=chat,dc=bell,dc=example";
pub const BIND_PASSWORD: &str = "the secret of the bind account";
pub const PEOPLE: &str = "ou=people,dc=bell,dc=example";
pub const GROUPS: &str = "ou=groups,dc=bell,dc=example";

/// Only the bind account reads. As many servers do, it takes a name without a password as an anonymous bind.
const CONFIG: &str = "\
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload ppolicy
allow bind_anon_dn
TLSCertificateFile server.pem
TLSCertificateKeyFile server.key
database mdb
dbnosync
directory db
suffix dc=bell,dc=example
rootdn cn=admin,dc=bell,dc=example
rootpw admin
overlay ppolicy
access to attrs=userPassword by * auth
access to * by dn.exact=cn=chat,dc=bell,dc=example read
";

/// Ends with this.
pub struct Slapd {
    /// Has `bell-ca.pem` and `bind.secret`.
    dir: TempDir,
    /// `ldap://`, with or without StartTLS.
    pub port: u16,
    pub ldaps_port: u16,
    process: Option<Child>,
}

impl Slapd {
    /// Starts a directory without people and groups.
    pub async fn start() -> Result<Self> {
        let mut server =
            Self { dir: tempfile::tempdir()?, port: free_port()?, ldaps_port: free_port()?, process: None };
        fs::create_dir(server.file("db"))?;
        fs::write(server.file("slapd.conf"), CONFIG)?;
        secret(server.file("bind.secret").as_ref(), BIND_PASSWORD)?;
        server.write_certificates()?;
        server.resume().await?;
        server.change(&format!(
            "dn: dc=bell,dc=example\nobjectClass: domain\n\n\
             dn: {BIND_DN}\nobjectClass: person\nsn: chat\nuserPassword: {BIND_PASSWORD}\n\n\
             dn: {PEOPLE}\nobjectClass: organizationalUnit\n\n\
             dn: {GROUPS}\nobjectClass: organizationalUnit\n"
        ))?;
        Ok(server)
    }

    pub fn file(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    fn write_certificates(&self) -> Result<()> {
        let mut authority = CertificateParams::new(Vec::<String>::new())?;
        authority.distinguished_name.push(DnType::CommonName, "Bell");
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let signing_key = KeyPair::generate()?;
        fs::write(self.file("bell-ca.pem"), authority.self_signed(&signing_key)?.pem())?;
        let key = KeyPair::generate()?;
        let issuer = Issuer::new(authority, signing_key);
        let certificate = CertificateParams::new(vec!["127.0.0.1".to_owned()])?.signed_by(&key, &issuer)?;
        fs::write(self.file("server.pem"), certificate.pem())?;
        Ok(fs::write(self.file("server.key"), key.serialize_pem())?)
    }

    /// Starts the server again, with its data and its ports.
    pub async fn resume(&mut self) -> Result<()> {
        let urls = format!("ldap://127.0.0.1:{} ldaps://127.0.0.1:{}", self.port, self.ldaps_port);
        let mut command = Command::new(PROGRAM);
        // With a level of debugging, it stays in the foreground.
        command.args(["-f", "slapd.conf", "-d", "none", "-h", &urls]).current_dir(self.dir.path());
        let log = self.file("slapd.log");
        let process = self.process.insert(command.stdin(Stdio::null()).stderr(fs::File::create(&log)?).spawn()?);
        let ports = [self.port, self.ldaps_port];
        until("OpenLDAP listens", async || {
            ensure!(process.try_wait()?.is_none(), "OpenLDAP has ended: {}", fs::read_to_string(&log)?);
            Ok(ports.iter().all(|port| TcpStream::connect(("127.0.0.1", *port)).is_ok()))
        })
        .await
    }

    pub fn stop(&mut self) {
        if let Some(mut process) = self.process.take() {
            // It is gone already, or is now.
            let _ = process.kill();
            let _ = process.wait();
        }
    }

    /// Applies changes in LDIF as the directory's administrator. An entry without `changetype` is added.
    pub fn change(&self, ldif: &str) -> Result<()> {
        let url = format!("ldap://127.0.0.1:{}", self.port);
        let mut command = Command::new("ldapmodify");
        command.args(["-a", "-x", "-H", &url, "-D", "cn=admin,dc=bell,dc=example", "-w", "admin"]);
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
        process.stdin.take().context("it is piped")?.write_all(ldif.as_bytes())?;
        let output = process.wait_with_output()?;
        ensure!(output.status.success(), "{ldif}\n{}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    /// Sets an attribute of an entry. Without values, it removes the attribute.
    pub fn replace(&self, dn: &str, attribute: &str, values: &[&str]) -> Result<()> {
        let values: String = values.iter().map(|value| format!("{attribute}: {value}\n")).collect();
        self.change(&format!("dn: {dn}\nchangetype: modify\nreplace: {attribute}\n{values}"))
    }

    pub fn delete(&self, dn: &str) -> Result<()> {
        self.change(&format!("dn: {dn}\nchangetype: delete\n"))
    }

    /// Adds a person, and returns the entry's name. As in many offices, that has a comma and brackets.
    pub fn add_person(&self, login: &str, name: &str, password: &str) -> Result<String> {
        let dn = format!("cn={login}\\, {name} (Bell),{PEOPLE}");
        self.change(&format!(
            "dn: {dn}\nobjectClass: inetOrgPerson\nuid: {login}\nsn: {name}\ndisplayName: {name}\n\
             mail: {login}@bell.example\nuserPassword: {password}\n"
        ))?;
        Ok(dn)
    }

    /// Adds a group, and returns the entry's name.
    pub fn add_group(&self, name: &str, members: &[&str]) -> Result<String> {
        let dn = format!("cn={name},{GROUPS}");
        let members: String = members.iter().map(|member| format!("member: {member}\n")).collect();
        self.change(&format!("dn: {dn}\nobjectClass: groupOfNames\n{members}"))?;
        Ok(dn)
    }
}

impl Drop for Slapd {
    fn drop(&mut self) {
        self.stop();
    }
}
