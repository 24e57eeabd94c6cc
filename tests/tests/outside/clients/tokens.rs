//! The manual's examples sign tokens in JavaScript, Python and PHP.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use tests::TestStage;
use tests::developer::{npm_install, python_with};

/// An example of the manual, and how it is run.
struct Example {
    language: &'static str,
    file: &'static str,
    /// Prints the token of carol.
    call: &'static str,
    /// Installs the library that the example names, in a directory. Returns the program.
    install: fn(&Path) -> Result<PathBuf>,
}

const EXAMPLES: [Example; 3] = [
    Example {
        language: "js",
        file: "token.mjs",
        call: "console.log(await chatToken('carol'));",
        install: |dir| {
            npm_install(dir, &["jose"])?;
            Ok("node".into())
        },
    },
    Example {
        language: "python",
        file: "token_of_carol.py",
        call: "print(chat_token('carol'))",
        install: |dir| python_with(&dir.join("python"), &["pyjwt[crypto]"]),
    },
    Example { language: "php", file: "token.php", call: "echo chat_token('carol');", install: |_| Ok("php".into()) },
];

/// It succeeds: what it printed.
fn run(command: &mut Command) -> Result<String> {
    let done = command.stdin(Stdio::null()).output()?;
    ensure!(done.status.success(), "{command:?}: {}", String::from_utf8_lossy(&done.stderr));
    Ok(String::from_utf8(done.stdout)?.trim().to_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_service_takes_the_tokens_of_the_manuals_examples() -> Result<()> {
    let page = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/build/tokens.md"))?;
    let stage = TestStage::start(1, 1).await?;
    let dir = tempfile::tempdir()?;
    let key = stage.cluster.dir().join("apps/main.key");
    for Example { language, file, call, install } in EXAMPLES {
        let block = page.split_once(&format!("```{language}\n")).and_then(|(_, rest)| rest.split_once("```"));
        let (code, _) = block.with_context(|| format!("no example for {language}"))?;
        let program = install(dir.path())?;
        std::fs::write(dir.path().join(file), format!("{code}\n{call}\n"))?;
        let token = run(Command::new(program).arg(dir.path().join(file)).env("CAMPANILE_TOKEN_KEY", &key))?;
        let _carol = stage.let_in(&token, "phone", 1).await.with_context(|| format!("{language}: {token}"))?;
    }
    Ok(())
}
