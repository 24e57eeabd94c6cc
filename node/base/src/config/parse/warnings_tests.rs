//! Values that can match nothing: the configuration loads, with a warning that names the nearest right one.

use std::collections::BTreeMap;
use std::path::Path;

use tracing::Level;
use tracing_subscriber::filter::Targets;

use super::{parse_with_warnings, variables};
use crate::config::values::log_filter::{LEVELS, components};
use crate::config::{ConfigProblem, NodeConfig, RETIRED_SETTINGS};

type Loaded = (NodeConfig, Vec<ConfigProblem>);

fn parse(text: &str, environment: &[&str]) -> Result<Loaded, String> {
    let environment: BTreeMap<_, _> = environment.iter().map(|name| ((*name).to_owned(), "1".to_owned())).collect();
    parse_with_warnings(text, &environment, Path::new("")).map_err(|problems| problems[0].to_string())
}

fn with_level(level: &str) -> Loaded {
    parse(&format!("[log]\nlevel = {level:?}"), &[]).unwrap()
}

fn warnings((_, warnings): &Loaded) -> String {
    warnings.iter().map(|warning| format!("{warning}\n")).collect()
}

fn logs((config, _): &Loaded, target: &str, level: Level) -> bool {
    config.log.level.parse::<Targets>().unwrap().would_enable(target, &level)
}

/// The name with its first letter doubled.
fn misspelt(name: &str) -> String {
    format!("{}{name}", &name[..1])
}

#[test]
fn the_usual_names_of_levels_work() {
    assert_eq!(warnings(&parse("", &[]).unwrap()), "");
    for (level, others) in LEVELS {
        for name in others.iter().chain([&level]).flat_map(|name| [(*name).to_owned(), name.to_uppercase()]) {
            let config = with_level(&format!(" {name} , cluster = {name},"));
            assert_eq!((warnings(&config), config.0.log.level), (String::new(), format!("{level},cluster={level}")));
        }
    }
}

#[test]
fn a_misspelt_level_is_named_and_the_default_applies() {
    for (level, _) in LEVELS {
        let config = with_level(&misspelt(level));
        let question = format!("did you mean `{level}`?");
        assert!(warnings(&config).starts_with("line 2, column 9: log.level") && warnings(&config).contains(&question));
        assert!(config.0.log.level.starts_with(&NodeConfig::default().log.level), "{}", config.0.log.level);
        assert!(parse(&format!("[log]\nlevel = 'node={}'", misspelt(level)), &[]).unwrap_err().contains(&question));
    }
    assert!(logs(&with_level(""), "node::run", Level::INFO));
}

#[test]
fn every_component_is_known_and_is_found_when_it_is_misspelt() {
    let all = components();
    assert!(all.len() > 100 && all.contains(&"refusals") && all.contains(&"openraft"));
    let of = |name: &str| warnings(&with_level(&format!("info,{name}=debug")));
    // Each misspelt name is compared with all others, so a sample of the modules has to do.
    for name in all.iter().step_by(5).filter(|name| **name != "campanile") {
        assert!(of(&misspelt(name)).contains(&format!("did you mean `{name}`?")), "{name}");
    }
    let known: Vec<&str> = all.into_iter().filter(|name| *name != "campanile").collect();
    assert_eq!(of(&known.join("=warn,")), "");
    assert_eq!(of("openraft::core") + &of("sec") + &of("[request]"), "");
    for (name, meant) in
        [("auth", "node::auth"), ("raft", "openraft"), ("actix-web", "actix_web"), ("campanile", "node")]
    {
        assert!(of(name).contains(&format!("did you mean `{meant}`?")), "{name}: {}", of(name));
    }
}

#[test]
fn a_filter_of_components_keeps_its_lines_and_loses_no_errors() {
    let config = with_level("actix=debug,cluster,storage=off");
    assert!(logs(&config, "actix_server::worker", Level::DEBUG) && logs(&config, "cluster::peer", Level::TRACE));
    assert!(logs(&config, "node::run", Level::ERROR) && !logs(&config, "storage::wal", Level::ERROR));
    assert!(!logs(&config, "openraft::core", Level::WARN));
    assert!(warnings(&config).contains("\"off,actix=debug,cluster,storage=off\""));
    assert_eq!(with_level("off,cluster=debug").0.log.level, "off,cluster=debug");
}

#[test]
fn warnings_pass_every_filter() {
    for level in ["off,nde=debug", "error,node=off,nde", "node::config=off"] {
        assert!(logs(&with_level(level), "node::config", Level::WARN), "{level}");
    }
}

#[test]
fn a_variable_that_is_near_a_setting_is_named() {
    let all = variables::all();
    assert!(all.len() > 80 && all.iter().any(|name| name == "CAMPANILE_CLIENT__URL"));
    for name in all {
        let question = format!("did you mean `{name}`?");
        for wrong in [name.replace("__", "_"), name.to_lowercase(), misspelt(&name)] {
            assert_eq!(variables::meant(&wrong).as_ref(), Some(&name), "{wrong}");
        }
        assert!(parse("", &[&format!("{name}X")]).unwrap_err().contains(&question), "{name}");
    }
    let config = parse("", &["CAMPANILE_DATA_DIR", "CAMPANILE_LOG", "CAMPANILE_LOG_LEVEL"]).unwrap();
    let expected = "\
        environment variable CAMPANILE_DATA_DIR: it sets nothing; did you mean `CAMPANILE_NODE__DATA_DIR`?\n\
        environment variable CAMPANILE_LOG: it sets nothing; did you mean `CAMPANILE_LOG__LEVEL`?\n\
        environment variable CAMPANILE_LOG_LEVEL: it sets nothing; did you mean `CAMPANILE_LOG__LEVEL`?\n";
    assert_eq!(warnings(&config), expected);
}

#[test]
fn variables_of_the_program_its_tests_and_kubernetes_draw_no_warning() {
    let own = "BACKUP_DIR BACKUP_DRILL_NODE BACKUP_KEEP BACKUP_KEEP_MONTHLY BACKUP_KEEP_WEEKLY BACKUP_KEY BENCH BIN CASES \
        COMPACTION CONFIG EXIT_WITH_STDIN IMAGE JOIN_TOKEN LIBRARY POWER_CUTS RELEASED RIVALS SEED SMALL_DISK SOURCE_TOKEN \
        STORE_KEY TOKEN TOKEN_KEY UNINVITED_S UNRECORDED WEBHOOK_SECRET WRITE_GOLDEN";
    let links = ["SERVICE_HOST", "SERVICE_PORT", "SERVICE_PORT_CLIENT", "PORT", "PORT_7411_TCP", "PORT_7411_TCP_ADDR"];
    let services = ["", "ADMIN_", "CLIENT_", "PEER_", "NODE_", "NODE_1_", "OUTBOUND_"];
    let links = services.iter().flat_map(|service| links.map(|link| format!("{service}{link}")));
    let names = own.split(' ').map(str::to_owned).chain(links).map(|name| format!("CAMPANILE_{name}"));
    let names: Vec<String> = names.chain(["LOG_LEVEL", "OTHER_LOG_LEVEL", "NODE_ID"].map(str::to_owned)).collect();
    assert_eq!(warnings(&parse("", &names.iter().map(String::as_str).collect::<Vec<_>>()).unwrap()), "");
}

#[test]
fn a_key_of_a_guard_loads_with_any_value_and_is_said_to_have_no_effect() {
    for (key, value) in RETIRED_SETTINGS.into_iter().flat_map(|key| [(key, true), (key, false)]) {
        let warning = format!("{key}: it has no effect, because this guard is always on\n");
        let variable = format!("CAMPANILE_{}", key.replace('.', "__").to_uppercase());
        let environment = BTreeMap::from([(variable.clone(), value.to_string())]);
        let (section, name) = key.split_once('.').unwrap();
        let in_file = parse(&format!("[{section}]\n{name} = {value}"), &[]).unwrap();
        let in_environment = parse_with_warnings("", &environment, Path::new("")).unwrap();
        assert_eq!(warnings(&in_file), format!("line 2, column 1: {warning}"));
        assert_eq!(warnings(&in_environment), format!("environment variable {variable}: {warning}"));
        for (config, _) in [in_file, in_environment] {
            assert_eq!(NodeConfig { log: NodeConfig::default().log, ..config }, NodeConfig::default());
        }
    }
}

#[test]
fn the_level_of_an_old_configuration_loads() {
    assert_eq!(warnings(&parse("[cluster]\nlevel = 4", &[]).unwrap()), "");
}

#[test]
fn a_misspelt_choice_is_refused_with_the_nearest_one() {
    for (key, word) in [("log.format", "json"), ("storage.compact", "never"), ("calls.relay_only", "always")] {
        let problem = parse(&format!("{key} = '{}'", misspelt(word)), &[]).unwrap_err();
        assert!(problem.ends_with(&format!("did you mean `{word}`?")), "{problem}");
    }
}

#[test]
fn an_exception_from_the_proxy_that_matches_no_host_is_named() {
    let of = |entries: &str| warnings(&parse(&format!("[outbound]\nno_proxy = [{entries}]"), &[]).unwrap());
    assert_eq!(of("'a.example, .b.example', '*', '10.0.0.0/8', '::1'"), "");
    for entry in ["'*.a.example'", "'https://a.example/'", "'a.example:8443'"] {
        assert!(of(entry).ends_with("matches no host; did you mean `a.example`?\n"), "{entry}");
    }
}
