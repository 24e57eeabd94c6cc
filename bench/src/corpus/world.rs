//! The population of the corpus: cities, networks, offices, users with their devices and habits. It is made up, in the
//! proportions that operators of such services report. Where there are no reports, the estimate makes detection harder.

use std::net::{IpAddr, Ipv4Addr};

use security::detect::signal::{AsnKind, GeoPoint};
use security::detect::{Flag, Flags, SignalFacts};

use super::rng::Rng;

pub(super) const HOUR_MS: u64 = 3_600_000;
pub(super) const DAY_MS: u64 = 24 * HOUR_MS;
/// A Monday, midnight in Beijing.
pub(super) const BEGIN_MS: u64 = 1_800_201_600_000;
pub(super) const DAYS: u64 = 7;

pub(super) struct City {
    pub(super) country: &'static str,
    pub(super) latitude: f64,
    pub(super) longitude: f64,
    /// Number of the service's users, relative to the other cities.
    users: f64,
}

const fn city(country: &'static str, latitude: f64, longitude: f64, users: f64) -> City {
    City { country, latitude, longitude, users }
}

/// Cities of users and attackers.
pub(super) const CITIES: [City; 28] = [
    city("CN", 31.23, 121.47, 14.0),
    city("CN", 39.90, 116.41, 12.0),
    city("CN", 23.13, 113.26, 9.0),
    city("CN", 22.54, 114.06, 9.0),
    city("CN", 30.57, 104.07, 6.0),
    city("CN", 30.27, 120.16, 5.0),
    city("CN", 32.06, 118.80, 5.0),
    city("CN", 30.59, 114.31, 5.0),
    city("CN", 34.34, 108.94, 4.0),
    city("CN", 29.56, 106.55, 4.0),
    city("CN", 36.07, 120.38, 3.0),
    city("CN", 45.80, 126.53, 2.0),
    city("CN", 43.83, 87.62, 1.0),
    city("CN", 25.04, 102.72, 2.0),
    city("SG", 1.35, 103.82, 3.0),
    city("JP", 35.68, 139.69, 2.0),
    city("GB", 51.51, -0.13, 1.5),
    city("DE", 52.52, 13.40, 1.0),
    city("US", 37.77, -122.42, 2.0),
    city("US", 40.71, -74.01, 2.0),
    city("AU", -33.87, 151.21, 0.7),
    city("BR", -23.55, -46.63, 0.5),
    city("RU", 55.76, 37.62, 0.4),
    city("NL", 52.37, 4.90, 0.3),
    city("RO", 44.43, 26.10, 0.1),
    city("NG", 6.52, 3.38, 0.1),
    city("VN", 10.82, 106.63, 0.4),
    city("UA", 50.45, 30.52, 0.2),
];

/// An address with its network.
#[derive(Debug, Clone, Copy)]
pub(super) struct CorpusNet {
    pub(super) ip: Ipv4Addr,
    pub(super) asn: u32,
    pub(super) kind: AsnKind,
    pub(super) city: usize,
}

impl CorpusNet {
    /// `host` selects the address in the network's range.
    pub(super) fn new(kind: AsnKind, city: usize, provider: u64, host: u64) -> Self {
        let asn = 1_000 * (kind as u32 + 1) + 10 * city as u32 + provider as u32;
        let base = (0x0b00_0000 + (u64::from(asn) << 14)) as u32;
        Self { ip: Ipv4Addr::from(base.wrapping_add(host as u32)), asn, kind, city }
    }

    pub(super) fn place(self) -> GeoPoint {
        let city = &CITIES[self.city];
        GeoPoint { latitude: city.latitude, longitude: city.longitude }
    }
}

#[derive(Debug, Clone)]
pub(super) struct CorpusDevice {
    pub(super) id: String,
    pub(super) mobile: bool,
}

const MOBILE_SHARE: f64 = 0.73;

pub(super) struct CorpusUser {
    pub(super) name: String,
    pub(super) city: usize,
    home: CorpusNet,
    carrier: CorpusNet,
    office: Option<CorpusNet>,
    tunnel: Option<CorpusNet>,
    pub(super) devices: Vec<CorpusDevice>,
    /// Represents the password in signals.
    pub(super) tag: String,
    pub(super) logins_a_day: f64,
    /// Departure, return and destination of a trip.
    pub(super) trip: Option<(u64, u64, usize)>,
}

pub(super) struct World {
    pub(super) users: Vec<CorpusUser>,
    pub(super) seed: Rng,
}

impl World {
    pub(super) fn new(seed: u64, users: usize) -> Self {
        let seed = Rng::new(seed);
        let mut rng = seed.fork(1);
        let weights: Vec<f64> = CITIES.iter().map(|city| city.users).collect();
        let users = (0..users).map(|number| user(&mut rng, number, &weights)).collect();
        Self { users, seed }
    }
}

pub(super) fn device(rng: &mut Rng, owner: &str, number: u64, mobile: Option<bool>) -> CorpusDevice {
    let mobile = mobile.unwrap_or_else(|| rng.chance(MOBILE_SHARE));
    CorpusDevice { id: format!("{owner}-{number}-{:08x}", rng.next() as u32), mobile }
}

fn user(rng: &mut Rng, number: usize, cities: &[f64]) -> CorpusUser {
    let name = format!("u{number}");
    let city = rng.weighted(cities);
    let home = CorpusNet::new(AsnKind::Residential, city, rng.below(3), 1_000 + number as u64);
    // Mobile networks have few addresses for many users. For a quarter of the users they are in another city of the
    // country.
    let same_country: Vec<usize> = (0..CITIES.len()).filter(|at| CITIES[*at].country == CITIES[city].country).collect();
    let gateway = if rng.chance(0.25) { *rng.pick(&same_country) } else { city };
    let carrier = CorpusNet::new(AsnKind::Carrier, gateway, rng.below(3), rng.below(4));
    let office = rng.chance(0.5).then(|| {
        // A few large offices and many small ones. Each has one public address.
        let number = (rng.unit().powi(3) * 12.0) as u64;
        CorpusNet::new(AsnKind::Office, city, number % 10, number)
    });
    let tunnel = rng.chance(0.06).then(|| {
        // The table of networks does not contain every VPN.
        let kind = if rng.chance(0.9) { AsnKind::Vpn } else { AsnKind::Office };
        let exit = rng.below(CITIES.len() as u64) as usize;
        CorpusNet::new(kind, exit, 9, 5_000 + rng.below(20))
    });
    let mut devices = vec![device(rng, &name, 0, Some(true))];
    for at in 1..=rng.weighted(&[3.0, 5.0, 2.0]) {
        let mobile = rng.chance(0.2);
        devices.push(device(rng, &name, at as u64, Some(mobile)));
    }
    let tag = if rng.chance(0.02) { format!("popular-{}", rng.below(20)) } else { format!("pw-{number}") };
    let trip = rng.chance(0.05).then(|| {
        let leaves_ms = BEGIN_MS + rng.between(DAY_MS / 2, (DAYS - 1) * DAY_MS);
        let back_ms = leaves_ms + rng.between(DAY_MS, 6 * DAY_MS);
        (leaves_ms, back_ms, rng.weighted(cities))
    });
    let logins_a_day = rng.spread(0.8, 12.0);
    CorpusUser { name, city, home, carrier, office, tunnel, devices, tag, logins_a_day, trip }
}

/// Speed of an airliner in km/h, and the hours spent before and after a flight.
const FLIGHT_KMH: f64 = 850.0;
const AIRPORT_HOURS: f64 = 2.5;

impl CorpusUser {
    /// The user's current city. `None` while travelling.
    pub(super) fn city_at(&self, at_ms: u64) -> Option<usize> {
        let Some((leaves_ms, back_ms, city)) = self.trip else { return Some(self.city) };
        let flight_ms = ((distance_km(self.city, city) / FLIGHT_KMH + AIRPORT_HOURS) * HOUR_MS as f64) as u64;
        match at_ms {
            _ if at_ms < leaves_ms || at_ms > back_ms + flight_ms => Some(self.city),
            _ if at_ms >= leaves_ms + flight_ms && at_ms <= back_ms => Some(city),
            _ => None,
        }
    }

    /// The network of the user's device.
    pub(super) fn net(&self, rng: &mut Rng, at_ms: u64, mobile: bool) -> Option<CorpusNet> {
        let city = self.city_at(at_ms)?;
        if let Some(tunnel) = self.tunnel.filter(|_| rng.chance(0.15)) {
            return Some(tunnel);
        }
        if city != self.city {
            // Roaming devices have an address at home, hotels have a local one.
            let hotel = CorpusNet::new(AsnKind::Residential, city, 2, 10_000 + rng.below(40));
            return Some(if mobile && rng.chance(0.3) { self.carrier } else { hotel });
        }
        let (hour, day) = local(at_ms);
        let at_work = day < 5 && (9..18).contains(&hour);
        let office = self.office.filter(|_| at_work && rng.chance(0.85));
        Some(match office {
            Some(office) if !mobile || rng.chance(0.6) => office,
            _ if mobile && rng.chance(if at_work { 0.7 } else { 0.35 }) => self.carrier,
            _ => self.home,
        })
    }

    /// The network that a phone changes to when it leaves `net`, or when its VPN is switched on or off. Changes between
    /// home and office within seconds are impossible.
    pub(super) fn other_net(&self, rng: &mut Rng, net: CorpusNet) -> CorpusNet {
        match self.tunnel.filter(|tunnel| tunnel.ip != net.ip && rng.chance(0.2)) {
            Some(tunnel) => tunnel,
            None if net.kind == AsnKind::Carrier => self.home,
            None => self.carrier,
        }
    }

    pub(super) fn facts(&self, device: &CorpusDevice, net: CorpusNet) -> SignalFacts {
        SignalFacts {
            app: Some("main".into()),
            subject: Some(self.name.as_str().into()),
            device: Some(device.id.as_str().into()),
            flags: Flags::default().with(Flag::KnownDevice),
            ..at(net)
        }
    }
}

/// Signal facts of a network.
pub(super) fn at(net: CorpusNet) -> SignalFacts {
    SignalFacts {
        ip: Some(IpAddr::V4(net.ip)),
        asn: Some(net.asn),
        asn_kind: Some(net.kind),
        country: Some(CITIES[net.city].country.into()),
        place: Some(net.place()),
        ..SignalFacts::default()
    }
}

/// Hour and day of the week (Monday is 0) in the time zone of most users.
pub(super) fn local(at_ms: u64) -> (u64, u64) {
    let since_ms = at_ms - BEGIN_MS;
    ((since_ms % DAY_MS) / HOUR_MS, since_ms / DAY_MS % 7)
}

/// Distance between two cities' centres on a sphere. The rule engine has its own calculation, so that an error there
/// shows.
pub(super) fn distance_km(from: usize, to: usize) -> f64 {
    let on_sphere = |city: &City| {
        let latitude = city.latitude.to_radians();
        let longitude = city.longitude.to_radians();
        [latitude.cos() * longitude.cos(), latitude.cos() * longitude.sin(), latitude.sin()]
    };
    let a = on_sphere(&CITIES[from]);
    let b = on_sphere(&CITIES[to]);
    let dot: f64 = a.iter().zip(b).map(|(a, b)| a * b).sum();
    6_371.0 * dot.clamp(-1.0, 1.0).acos()
}
