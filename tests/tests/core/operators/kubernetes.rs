//! The manifests for Kubernetes are what the Helm chart makes of its own values.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};

const NODES: &str = include_str!("../../../../node/deploy/kubernetes/campanile.yaml");
const BACKUP: &str = include_str!("../../../../node/deploy/kubernetes/backup.yaml");
const FILES: &str = include_str!("../../../../node/deploy/kubernetes/files.yaml");
const VALUES: &str = include_str!("../../../../node/deploy/helm/values.yaml");
const CHART: [(&str, &str); 2] = [
    (include_str!("../../../../node/deploy/helm/templates/campanile.yaml"), NODES),
    (include_str!("../../../../node/deploy/helm/templates/backup.yaml"), BACKUP),
];

/// The chart's values by their paths, such as `rates.loginsPerAddress`. Its file has two levels.
fn values() -> BTreeMap<String, &'static str> {
    let mut section = "";
    let mut values = BTreeMap::new();
    for line in VALUES.lines().filter(|line| !line.trim_start().starts_with('#')) {
        let Some((name, value)) = line.split_once(':') else { continue };
        let value = value.trim().trim_matches('"');
        match name.strip_prefix("  ") {
            Some(name) => drop(values.insert(format!("{section}.{name}"), value)),
            None => {
                section = name;
                values.insert(name.to_owned(), value);
            }
        }
    }
    values
}

/// What Helm makes of a template of this chart: blocks for values that are empty by default go, and all others are filled in.
fn rendered(template: &str, values: &BTreeMap<String, &str>) -> Result<String> {
    let mut text = String::new();
    let mut blocks = Vec::new();
    for line in template.lines() {
        if let Some(block) = line.trim_start().strip_prefix("{{- ") {
            let words: Vec<&str> = block.split_whitespace().collect();
            match words[0] {
                "end" => drop(blocks.pop().context("an end without a beginning")?),
                // The backup is in a file of its own.
                "if" => blocks.push(true),
                _ => {
                    let path = words.iter().find_map(|word| word.strip_prefix(".Values.")).context("of a value")?;
                    ensure!(["", "{}", "[]"].contains(&values[path]), "{path} is not empty: {line}");
                    blocks.push(false);
                }
            }
        } else if blocks.iter().all(|is_shown| *is_shown) {
            let mut line = line.to_owned();
            while let Some((before, rest)) = line.split_once("{{ .Values.") {
                let (path, after) = rest.split_once(" }}").context("a value ends")?;
                line = format!("{before}{}{after}", values.get(path).with_context(|| format!("no value {path}"))?);
            }
            text.push_str(&line);
            text.push('\n');
        }
    }
    Ok(text)
}

#[test]
fn the_manifests_are_what_the_chart_makes() -> Result<()> {
    let values = values();
    for (template, manifest) in CHART {
        let made = rendered(template, &values)?;
        let differs = made.lines().zip(manifest.lines()).find(|(made, shipped)| made != shipped);
        ensure!(made == manifest, "the chart and its manifest differ: {differs:?}");
    }
    Ok(())
}

#[test]
fn strangers_reach_the_clients_port_alone_and_try_few_passwords() {
    let policy = NODES.split("\n---\n").find(|object| object.contains("kind: NetworkPolicy")).unwrap();
    let (open, restricted) = policy.split_once("    - ports: [{ port: 7411 }]\n").unwrap();
    assert!(
        !open.contains("port: ")
            && restricted.matches("    - ports:").count() == restricted.matches("      from:").count()
    );
    for setting in ["LOGINS_PER_IP, value: \"20\"", "REQUESTS_PER_USER, value: \"50\""] {
        assert!(NODES.contains(setting), "{setting}");
    }
}

#[test]
fn images_of_others_cannot_be_exchanged() {
    for line in [NODES, BACKUP, FILES].iter().flat_map(|manifest| manifest.lines()) {
        let Some((_, image)) = line.split_once("image: ") else { continue };
        let is_ours = image.contains("registry.example.org/campanile:") || image == "*image";
        assert!(is_ours || image.split_once("@sha256:").is_some_and(|(_, digest)| digest.len() == 64), "{image}");
    }
}

#[test]
fn a_node_ends_only_while_all_others_are_there() {
    for setting in [
        "rollingUpdate: { maxUnavailable: 1 }",
        "exec: { command: [/usr/bin/campanile, cluster, status, --wait] }",
        "terminationGracePeriodSeconds: 600",
        // All nodes say 503 on the admin port if a shard has lost its majority: the service would have no node left.
        "httpGet: { path: /readyz, port: clients, scheme: HTTPS }",
    ] {
        assert!(NODES.contains(setting), "{setting}");
    }
}
