//! The requests of the admin API. Each has one row in `table.rs`. The row gives the server its route, its roles and its
//! audit record, [`AdminClient`](crate::client::AdminClient) a method, and the manual a line.

use chat::staff::StaffRole;

pub use table::{ENDPOINTS, EndpointName};

/// A row of the table.
#[derive(Debug)]
pub struct Endpoint {
    pub name: EndpointName,
    pub method: &'static str,
    /// `{name}` stands for any one segment.
    pub path: &'static str,
    pub access: Access,
    pub audit: Audit,
    /// By this request a second person agrees.
    pub is_approval: bool,
    /// The heading in the manual.
    pub section: &'static str,
    pub sentence: &'static str,
}

impl Endpoint {
    /// The row of a request. No two rows fit the same request.
    pub fn find(method: &str, path: &str) -> Option<&'static Self> {
        ENDPOINTS.iter().find(|endpoint| endpoint.method == method && endpoint.fits(path))
    }

    fn fits(&self, path: &str) -> bool {
        let mut segments = path.split('/');
        let fits = |wanted: &str| {
            segments.next().is_some_and(|found| wanted == found || (wanted.starts_with('{') && !found.is_empty()))
        };
        self.path.split('/').all(fits) && segments.next().is_none()
    }

    /// The segment of a request's path that stands for a parameter, such as `{app}`.
    pub fn parameter<'p>(&self, parameter: &str, path: &'p str) -> Option<&'p str> {
        path.split('/').nth(self.path.split('/').position(|segment| segment == parameter)?)
    }
}

/// Who may make a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// It needs no token. `docs/reference/access.md` describes these requests.
    Open,
    /// Every valid token. The request is about the caller's own account.
    AnyToken,
    /// The root account, and these roles. `AppAdmin` may make it for its own app, which the request must name.
    Roles(&'static [StaffRole]),
}

impl Access {
    /// The roles that may make a request, besides the root account. `None` if it needs no token.
    pub fn roles(self) -> Option<&'static [StaffRole]> {
        match self {
            Self::Open => None,
            Self::AnyToken => Some(&StaffRole::ALL),
            Self::Roles(roles) => Some(roles),
        }
    }
}

/// The record of a request in the admin log: its name, which stays the same from release to release, and its subject.
///
/// In a subject, `app={app}` shows a parameter of the path, and `.url` a field of the body. Other fields are left out,
/// because they may hold passwords and secrets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Audit {
    /// The request changes nothing. If its response shows users, that is recorded as `response.read`, as for a change.
    None,
    /// It is recorded before it is done, and again with its result.
    Change(&'static str, &'static str),
    /// A change whose body is too large for the log to read.
    Upload(&'static str, &'static str),
    /// It is recorded before the response leaves, with the user in the path and those in the response.
    Read(&'static str, &'static str),
    /// A read that shows only what staff did, and no data of the user in the path.
    ReadOfStaff(&'static str, &'static str),
    /// A read that the console makes all the time. It is only recorded if the response names users.
    ReadIfPersonal(&'static str),
    /// The handler writes the record, because only it knows the caller or the affected users.
    ByHandler(&'static str),
}

impl Audit {
    /// The name and the subject.
    pub fn record(self) -> Option<(&'static str, &'static str)> {
        match self {
            Self::None => None,
            Self::Change(name, subject) | Self::Upload(name, subject) => Some((name, subject)),
            Self::Read(name, subject) | Self::ReadOfStaff(name, subject) => Some((name, subject)),
            Self::ReadIfPersonal(name) | Self::ByHandler(name) => Some((name, "")),
        }
    }
}

macro_rules! endpoints {
    ($($section:literal: $(
        #[doc = $sentence:literal]
        $method:ident $path:literal $name:ident($($parameter:ident),*) $($part:ident: $request:ty),* => $response:ty,
        $access:tt, $audit:ident $(($($record:literal),+))? $(, $approval:ident)?;
    )*)*) => {
        /// The name of a row. It is spelt like the client's method, so that one search finds row, handler and calls.
        #[allow(non_camel_case_types)]
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum EndpointName { $($($name,)*)* }

        impl EndpointName {
            pub fn endpoint(self) -> &'static Endpoint {
                &ENDPOINTS[self as usize]
            }
        }

        pub static ENDPOINTS: &[Endpoint] = &[$($(Endpoint {
            name: EndpointName::$name,
            method: stringify!($method),
            path: $path,
            access: endpoints!(@access $access),
            audit: Audit::$audit $(($($record),+))?,
            is_approval: endpoints!(@approval $($approval)?),
            section: $section,
            sentence: $sentence,
        },)*)*];

        impl AdminClient {$($(
            #[doc = concat!("`", stringify!($method), " ", $path, "`:", $sentence)]
            pub fn $name(&self, $($parameter: &(impl Display + ?Sized),)* $($part: &$request),*) -> AdminCall<'_, $response> {
                let path = format!($path, $($parameter = url_encode(&$parameter.to_string())),*);
                AdminCall::new(self, Method::$method, path)$(.$part($part))*
            }
        )*)*}

        $($(endpoints!(@request $method $path ($($parameter)*) $($part $request),* => $response);)*)*
    };
    (@approval) => { false };
    (@approval Approval) => { true };
    (@access [$($role:ident),*]) => { Access::Roles(&[$(StaffRole::$role),*]) };
    (@access $access:ident) => { Access::$access };
    (@request $method:ident $path:literal () body $request:ty => $response:ty) => {
        impl AdminRequest for $request {
            type Response = $response;
            const METHOD: Method = Method::$method;
            const PATH: &'static str = $path;
        }
    };
    (@request $($other:tt)*) => {};
}

mod table;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::AdminClient;

    #[test]
    fn a_request_has_one_row_and_every_change_a_record() {
        for endpoint in ENDPOINTS {
            let Endpoint { method, path, access, audit, .. } = endpoint;
            let fitting = ENDPOINTS.iter().filter(|other| other.method == *method && other.fits(path));
            assert_eq!(fitting.count(), 1, "{endpoint:?}");
            assert!(!endpoint.fits(&format!("{path}/more")) && !endpoint.fits(path.rsplit_once('/').unwrap().0));
            let is_change = matches!(audit, Audit::Change(..) | Audit::Upload(..));
            assert!(is_change != (*method == "GET") || *access == Access::Open, "{endpoint:?}");
            let words = audit.record().into_iter().flat_map(|(_, subject)| subject.split([' ', '=']));
            assert!(words.filter(|word| word.starts_with('{')).all(|word| path.contains(word)), "{endpoint:?}");
        }
    }

    #[test]
    fn parameters_and_queries_are_encoded_once() {
        let authority = rcgen::generate_simple_self_signed([]).unwrap().cert.pem();
        let admin = AdminClient::new("https://127.0.0.1:1", authority.as_bytes(), "").unwrap();
        let query = serde_json::json!({ "after": null, "for": ["a b", "c&"], "limit": 1 });
        let path = "/v1/privacy/readers/main/a%2Bb%2F%25?for=a%20b&for=c%26&limit=1";
        assert_eq!(admin.readers("main", "a+b/%", &query).path, path);
    }
}
