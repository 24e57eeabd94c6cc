//! An office with SAML follows docs/operate/saml.md: Debian's SimpleSAMLphp is its provider, and SATOSA the bridge.

use std::fs::{self, File};
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use node_auth::ticket::{digest_of, new_verifier};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use serde_json::json;
use tests::developer::{code_blocks, python_with, repository};
use tests::http::HttpBackend;
use tests::logins::login;
use tests::manual::{manual_block, printed};
use tests::outside::free_port;
use tests::{TestStage, until};
use tokio::process::{Child, Command};

const PAGE: &str = "operate/saml.md";
const SIMPLE_SAML: &str = "/usr/share/simplesamlphp/www";

/// Writes the bridge's certificate, and returns that of its authority.
fn write_certificate(dir: &Path) -> Result<String> {
    let mut authority = CertificateParams::new(Vec::<String>::new())?;
    authority.distinguished_name.push(DnType::CommonName, "Bell");
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let signing_key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
    let pem = authority.self_signed(&signing_key)?.pem();
    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
    let issuer = Issuer::new(authority, signing_key);
    fs::write(dir.join("tls.pem"), CertificateParams::new(["127.0.0.1".to_owned()])?.signed_by(&key, &issuer)?.pem())?;
    fs::write(dir.join("tls.key"), key.serialize_pem())?;
    Ok(pem)
}

/// Starts a server, and saves its metadata as `file` once it answers. It ends with the result.
async fn start(mut server: Command, dir: &Path, metadata_url: &str, file: &str) -> Result<Child> {
    let log = dir.join(format!("{file}.log"));
    let mut process = server.stdin(Stdio::null()).stderr(File::create(&log)?).kill_on_drop(true).spawn()?;
    until("the server has its metadata", async || {
        ensure!(process.try_wait()?.is_none(), "it has ended: {}", fs::read_to_string(&log)?);
        let mut curl = Command::new("curl");
        curl.args(["-sf", "--noproxy", "*", "--cacert", "ca.pem", "-o", file, metadata_url]).current_dir(dir);
        Ok(curl.status().await?.success())
    })
    .await?;
    Ok(process)
}

async fn start_provider(dir: &Path) -> Result<Child> {
    let mut keys = Command::new("openssl");
    keys.args("req -x509 -newkey rsa:2048 -nodes -subj /CN=office -keyout office.key -out office.pem".split(' '));
    keys.current_dir(dir);
    printed(keys).await?;
    let address = format!("127.0.0.1:{}", free_port()?);
    let mut php = Command::new("php");
    php.args(["-S", &address, "-t", SIMPLE_SAML]).env("OFFICE_DIR", dir).env("OFFICE_URL", format!("http://{address}"));
    php.env("SIMPLESAMLPHP_CONFIG_DIR", repository().join("tests/scripts/saml/config"));
    start(php, dir, &format!("http://{address}/saml2/idp/metadata.php"), "provider.xml").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_office_with_saml_logs_in_through_a_bridge() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let dir = folder.path();
    let install = code_blocks(PAGE, "sh")?.concat();
    let packages =
        install.lines().find_map(|line| line.split_once("pip install ")).context("the page names packages")?.1;
    let packages: Vec<&str> = packages.split(' ').collect();
    let python = python_with(&dir.join("venv"), &packages)?;
    let ca = dir.join("ca.pem");
    let authority = write_certificate(dir)?;
    fs::write(&ca, &authority)?;
    let settings = format!("\n[notify]\nca = {ca:?}\n\n[outbound]\nprivate = [\"127.0.0.1/32\"]\n");
    let stage = TestStage::configured(1, 1, &settings).await?;
    let config = stage.config_file(1);
    let page = stage.cluster.config(1)?.page_url();
    let page = page.trim_end_matches('/');

    let _provider = start_provider(dir).await?;
    let bridge = format!("127.0.0.1:{}", free_port()?);
    let changes =
        [("bridge.bell.example:8443", &*bridge), ("0.0.0.0:8443", &*bridge), ("https://chat.bell.example", page)];
    let block = |words: &str| manual_block(PAGE, words, &changes, dir, &config);
    printed(block("openssl req")?).await?;
    fs::write(dir.join("proxy_conf.yaml"), code_blocks(PAGE, "yaml")?.concat().replace(changes[0].0, &bridge))?;
    // Its worker ends by itself when it has lost its parent.
    let _bridge =
        start(block("satosa.wsgi")?, dir, &format!("https://{bridge}/saml/metadata.xml"), "bridge.xml").await?;
    printed(block("campanile provider add")?).await?;

    let anonymous = HttpBackend::new(&stage.cluster.client_url(1)?, stage.cluster.ca_pem(), "")?;
    let trusted = dir.join("trusted.pem");
    fs::write(&trusted, [authority.as_bytes(), stage.cluster.ca_pem()].concat())?;
    for device in ["phone", "laptop"] {
        let verifier = new_verifier()?;
        let challenge = digest_of(&verifier);
        let begin =
            json!({"app": "main", "provider": "office", "return_to": format!("{page}/"), "challenge": challenge});
        let begun = anonymous.done("POST", "/v1/providers/begin", Some(begin)).await?;
        let mut browser = Command::new(&python);
        browser.arg(repository().join("tests/scripts/saml/browser.py"));
        browser.args([begun["url"].as_str().context("an address")?, "alice", "correct horse"]);
        browser.env("REQUESTS_CA_BUNDLE", &trusted).env("NO_PROXY", "*").env("no_proxy", "*");
        let ticket = printed(browser).await?;
        let auth = json!({"provider": {"app": "main", "user": "alice", "ticket": ticket.trim(), "verifier": verifier}});
        let (_, hello) = login(&stage, 1, device, auth).await?;
        assert_eq!(hello["user"], "alice", "{hello}");
    }
    let backend = HttpBackend::of(&stage, 1).await?;
    let profile = backend.get("/v1/users/alice/profile").await?;
    ensure!(profile.to_string().contains("Alice Müller"), "{profile}");
    let groups = backend.get("/v1/users/alice/groups").await?;
    assert_eq!(groups["groups"].as_array().map(Vec::len), Some(1), "{groups}");
    Ok(())
}
