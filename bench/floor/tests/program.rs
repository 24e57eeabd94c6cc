//! The program, as a load tester runs it.

use std::process::{Command, Output};

fn floor(arguments: &str) -> Output {
    let mut program = Command::new(env!("CARGO_BIN_EXE_campanile-floor"));
    // The system's temporary directory may be in memory, where no writes are counted.
    program.args(arguments.split(' ')).env("TMPDIR", env!("CARGO_TARGET_TMPDIR"));
    program.output().expect("the program starts")
}

#[test]
fn each_package_has_a_cost_and_sled_writes_each_text_three_times_or_more() {
    for (load, title) in [
        ("--groups 20 --window 4 --messages 1000", "1120 messages, 10 in each log entry"),
        ("--groups 3 --senders 1 --window 1 --messages 30", "30 messages, 1 in each log entry"),
    ] {
        let output = floor(load);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let table = String::from_utf8(output.stdout).unwrap();
        assert!(table.starts_with(title), "{table}");
        let rows: Vec<Vec<&str>> = table.lines().skip(2).map(|line| line.split_whitespace().collect()).collect();
        assert_eq!(
            rows.iter().map(|row| row[0]).collect::<Vec<_>>(),
            ["actix", "openraft", "sled", "sled-placeholders"]
        );
        assert!(rows.iter().all(|row| row[1].parse::<f64>().unwrap() > 0.0), "{table}");
        assert!(rows[2..].iter().all(|row| row[2].parse::<u64>().unwrap() >= 3 * 200), "{table}");
    }
}

#[test]
fn a_group_has_no_third_sender() {
    let output = floor("--senders 3");
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("1..=2"));
}
