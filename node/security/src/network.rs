//! Looks up the network and the city of an address in databases that the operator supplies, in MaxMind's format
//! (GeoLite2, GeoIP2, DB-IP). They are optional. Tests use generated ones.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use chat::limits;
use maxminddb::Reader;
use maxminddb::geoip2;

use crate::bounded::bounded;
use crate::{graded, plain_values};

graded! {
    /// The databases' entry for an address. Empty where they have no value.
    pub struct Network {
        [G2] pub isp: String,
        [G2] pub asn: Option<u32>,
        /// ISO 3166-1.
        [G3] pub country: String,
        [G3] pub region: String,
        [G3] pub city: String,
        /// The city's centre. Only rules use it: it is never stored, shown or sent.
        #[serde(skip)]
        [G3] pub centre: Option<Centre>,
    }
}

/// Centres with a larger accuracy radius are ignored.
const ACCURATE_KM: u16 = 200;

/// Thousandths of a degree, north and east.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Centre {
    pub north: i32,
    pub east: i32,
}

plain_values!(Centre);

/// A database that cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("{} is not a MaxMind database", path.display())]
pub struct NetworkError {
    path: PathBuf,
    source: maxminddb::MaxMindDbError,
}

/// The operator's databases, in memory.
#[derive(Default)]
pub struct Networks {
    city: Option<Reader<Vec<u8>>>,
    asn: Option<Reader<Vec<u8>>>,
}

fn open(path: Option<&Path>) -> Result<Option<Reader<Vec<u8>>>, NetworkError> {
    let reader =
        path.map(|path| Reader::open_readfile(path).map_err(|source| NetworkError { path: path.to_owned(), source }));
    reader.transpose()
}

impl Networks {
    pub fn open(city: Option<&Path>, asn: Option<&Path>) -> Result<Self, NetworkError> {
        Ok(Self { city: open(city)?, asn: open(asn)? })
    }

    /// The number of the address's network (AS).
    pub fn asn(&self, ip: IpAddr) -> Option<u32> {
        let asn: geoip2::Asn<'_> = self.asn.as_ref()?.lookup(ip).ok()?.decode().ok()??;
        asn.autonomous_system_number
    }

    /// None if no database has the address.
    pub fn lookup(&self, ip: IpAddr) -> Option<Network> {
        let city: Option<geoip2::City<'_>> = self.city.as_ref().and_then(|db| db.lookup(ip).ok()?.decode().ok()?);
        let asn: Option<geoip2::Asn<'_>> = self.asn.as_ref().and_then(|db| db.lookup(ip).ok()?.decode().ok()?);
        if city.is_none() && asn.is_none() {
            return None;
        }
        let text = |text: Option<&str>| bounded(text.unwrap_or_default(), limits::NAME_BYTES);
        let (country, region, name) = city.as_ref().map_or((None, None, None), |city| {
            let region = city.subdivisions.first().and_then(|region| region.names.english);
            (city.country.iso_code, region, city.city.names.english)
        });
        let thousandths = |degrees: f64| (degrees * 1_000.0).round() as i32;
        let centre = city.as_ref().and_then(|city| {
            // If only the country is known, its centre says nothing about the user's location.
            city.location.accuracy_radius.is_none_or(|km| km <= ACCURATE_KM).then_some(())?;
            let north = city.location.latitude?;
            let east = city.location.longitude?;
            Some(Centre { north: thousandths(north), east: thousandths(east) })
        });
        Some(Network {
            centre,
            isp: text(asn.as_ref().and_then(|asn| asn.autonomous_system_organization)),
            asn: asn.as_ref().and_then(|asn| asn.autonomous_system_number),
            country: text(country),
            region: text(region),
            city: text(name),
        })
    }
}
