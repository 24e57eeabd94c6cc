//! Where addresses are, from databases that an operator supplies: what records say of it, and who is found to be in two places at once.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Result, ensure};
use security::network::{Centre, Network, Networks};
use serde_json::Value as Json;
use tests::places::{PlaceValue, database, named};
use tests::raw::Raw;
use tests::{TestStage, until};
use tokio::net::TcpSocket;

/// Where clients of the test come from: loopback addresses, each in a city of its own.
const SHANGHAI: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 1);
const LONDON: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
const NEW_YORK: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 3);
/// Logins after which the rule knows a user.
const KNOWN: usize = 11;

fn city(name: &'static str, country: &'static str, latitude: f64, longitude: f64, accuracy_km: u16) -> PlaceValue {
    let location = vec![
        ("accuracy_radius", PlaceValue::Short(accuracy_km)),
        ("latitude", PlaceValue::Degrees(latitude)),
        ("longitude", PlaceValue::Degrees(longitude)),
    ];
    let country = PlaceValue::Map(vec![("iso_code", PlaceValue::Text(country))]);
    PlaceValue::Map(vec![("city", named(name)), ("country", country), ("location", PlaceValue::Map(location))])
}

fn network(number: u32, name: &'static str) -> PlaceValue {
    PlaceValue::Map(vec![
        ("autonomous_system_number", PlaceValue::Number(number)),
        ("autonomous_system_organization", PlaceValue::Text(name)),
    ])
}

#[test]
fn an_address_has_the_city_and_the_provider_that_the_databases_say() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let cities = dir.path().join("city.mmdb");
    let asns = dir.path().join("asn.mmdb");
    let PlaceValue::Map(mut shanghai) = city("Shang\u{202e}hai", "CN", 31.2304, 121.4737, 20) else { unreachable!() };
    shanghai.push(("subdivisions", PlaceValue::List(vec![named("Shanghai Shi")])));
    // Where only the country is known, its middle is no place.
    let somewhere = city("", "CN", 35.0, 105.0, 1_000);
    let net = |a| Ipv4Addr::new(a, 0, 0, 0);
    std::fs::write(&cities, database(&[(net(10), 8, PlaceValue::Map(shanghai)), (net(11), 8, somewhere)]))?;
    std::fs::write(&asns, database(&[(net(10), 8, network(64_500, "Example Telecom"))]))?;
    let networks = Networks::open(Some(&cities), Some(&asns))?;
    let found = networks.lookup([10, 1, 2, 3].into()).expect("it is known");
    let Network { isp, asn, country, region, city, centre } = found;
    assert_eq!((isp.as_str(), asn, country.as_str()), ("Example Telecom", Some(64_500), "CN"));
    assert_eq!((region.as_str(), city.as_str()), ("Shanghai Shi", "Shang\\u{202e}hai"));
    assert_eq!(centre, Some(Centre { north: 31_230, east: 121_474 }));
    assert_eq!(networks.asn([10, 1, 2, 3].into()), Some(64_500));
    let found = networks.lookup([11, 1, 2, 3].into()).expect("it is known");
    assert_eq!((found.country.as_str(), found.centre, found.asn), ("CN", None, None));
    assert_eq!((networks.lookup([200, 1, 2, 3].into()), networks.asn([11, 1, 2, 3].into())), (None, None));
    // One of them is enough, and none is no error.
    assert_eq!(Networks::open(None, Some(&asns))?.lookup([10, 1, 2, 3].into()).expect("it is known").city, "");
    assert_eq!(Networks::default().lookup([10, 1, 2, 3].into()), None);
    std::fs::write(&cities, b"nothing of the kind")?;
    assert!(Networks::open(Some(&cities), None).is_err());
    Ok(())
}

/// `alice` logs in with a device, from an address of this machine.
async fn login(stage: &TestStage, from: Ipv4Addr, device: &str) -> Result<()> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(SocketAddr::from((from, 0)))?;
    let mut raw = Raw::connect_with(socket, &stage.cluster.client_url(1)?, stage.cluster.ca_pem()).await?;
    let hello = raw.login(&stage.token("alice")?, device).await?;
    ensure!(hello["type"] == "hello", "alice is not let in: {hello}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_here_and_a_moment_later_on_another_continent_is_found() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let cities = dir.path().join("city.mmdb");
    let asns = dir.path().join("asn.mmdb");
    let known = [
        (SHANGHAI, 32, city("Shanghai", "CN", 31.23, 121.47, 20)),
        (LONDON, 32, city("London", "GB", 51.51, -0.13, 20)),
        (NEW_YORK, 32, city("New York", "US", 40.71, -74.01, 20)),
    ];
    std::fs::write(&cities, database(&known))?;
    std::fs::write(
        &asns,
        database(&[(SHANGHAI, 32, network(64_500, "Here")), (LONDON, 32, network(64_501, "There"))]),
    )?;
    let more = format!("\n[security]\ngeoip_city = {cities:?}\ngeoip_asn = {asns:?}\n");
    let stage = TestStage::configured(1, 1, &more).await?;
    let admin = stage.cluster.admin(1)?;
    let log = async || -> Result<Vec<Json>> { Ok(admin.get("/v1/security/log?limit=1000&reason=tests").await?) };
    let found = async || -> Result<bool> {
        Ok(log().await?.iter().any(|entry| entry["event"]["alert"]["alert"]["rule"] == "A06"))
    };
    for _ in 0..KNOWN {
        login(&stage, SHANGHAI, "phone").await?;
    }
    ensure!(!found().await?, "she has not moved");
    // With a device that is hers it may be a tunnel.
    login(&stage, LONDON, "phone").await?;
    login(&stage, SHANGHAI, "phone").await?;
    ensure!(!found().await?, "the phone is known");
    // So it may be with another one, where she has been.
    login(&stage, LONDON, "laptop").await?;
    ensure!(!found().await?, "that network is hers by now");
    login(&stage, NEW_YORK, "stolen").await?;
    until("the rule has found it", found).await?;
    let shown = log().await?;
    let of = |place: &str| shown.iter().any(|entry| entry["event"]["login"]["visit"]["network"]["city"] == place);
    ensure!(
        of("New York") && !format!("{shown:?}").contains("centre"),
        "the city is recorded, and not where exactly it is"
    );
    Ok(())
}
