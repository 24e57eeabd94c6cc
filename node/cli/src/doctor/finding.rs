//! The doctor's findings: one a line, the most severe first.

use serde::Serialize;

/// Severity of a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Severity {
    Problem,
    Warning,
    Ok,
}

impl Severity {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Problem => "problem",
            Self::Warning => "warning",
            Self::Ok => "ok",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Finding {
    pub(crate) severity: Severity,
    pub(crate) check: &'static str,
    /// The result with its figure, but without names, addresses and paths, so that it can be passed on.
    pub(crate) found: String,
    /// The file, address or error message, for the operator of the machine.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) about: Option<String>,
    /// The suggested next step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<String>,
}

impl Finding {
    fn new(severity: Severity, check: &'static str, found: impl Into<String>) -> Self {
        Self { severity, check, found: found.into(), about: None, next: None }
    }

    pub(super) fn ok(check: &'static str, found: impl Into<String>) -> Self {
        Self::new(Severity::Ok, check, found)
    }

    pub(super) fn warning(check: &'static str, found: impl Into<String>, next: impl Into<String>) -> Self {
        Self { next: Some(next.into()), ..Self::new(Severity::Warning, check, found) }
    }

    pub(super) fn problem(check: &'static str, found: impl Into<String>, next: impl Into<String>) -> Self {
        Self { next: Some(next.into()), ..Self::new(Severity::Problem, check, found) }
    }

    pub(super) fn about(self, about: impl Into<String>) -> Self {
        Self { about: Some(about.into()), ..self }
    }

    pub(super) fn text(&self) -> String {
        match &self.about {
            Some(about) => format!("{}: {about}", self.found),
            None => self.found.clone(),
        }
    }
}

/// One line for each finding, problems first, followed by its next step.
pub(super) fn listing(findings: &[Finding]) -> String {
    let wide = findings.iter().map(|finding| finding.check.len()).max().unwrap_or(0);
    let mut lines = Vec::new();
    for finding in findings {
        lines.push(format!("{:<7}  {:<wide$}  {}", finding.severity.word(), finding.check, finding.text()));
        lines.extend(finding.next.as_ref().map(|next| format!("{:9}{:wide$}  next: {next}", "", "")));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn problems_stand_first_and_say_what_to_do() {
        let mut findings = vec![
            Finding::ok("clock", "kept right"),
            Finding::problem("disk", "full", "free space").about("data"),
            Finding::warning("memory", "little", "add some"),
        ];
        findings.sort_by_key(|finding| finding.severity);
        let expected = "problem  disk    full: data\n                 next: free space\nwarning  memory  little\n                 next: add some\nok       clock   kept right";
        assert_eq!(listing(&findings), expected);
    }
}
