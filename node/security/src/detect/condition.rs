//! Conditions of rules and playbooks, one comparison each: `reason in wrong_password, expired`, `amount >= 10`,
//! `asn_kind not in vpn, hosting`, `level at least III`, `new_device`, `not exempt`, `has tag`, `has no tag`.

use std::borrow::Cow;

/// A value that conditions compare.
#[derive(Debug, Clone, PartialEq)]
pub enum ConditionValue<'a> {
    Text(Cow<'a, str>),
    Number(f64),
    Flag(bool),
}

#[derive(Debug, Clone, PartialEq)]
enum ValueTest {
    In(Vec<String>),
    NotIn(Vec<String>),
    AtLeast(f64),
    Over(f64),
    AtMost(f64),
    Under(f64),
    Is(bool),
    Has(bool),
}

/// One comparison.
#[derive(Debug, Clone, PartialEq)]
pub struct Condition<N> {
    /// The name of the compared value.
    pub name: N,
    test: ValueTest,
}

/// Reasons why a text is not a condition.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConditionError {
    #[error("{text:?} is not a condition: write `name in a, b`, `name >= 5`, `name`, `not name` or `has name`")]
    Form { text: String },
    #[error("unknown name {name:?}")]
    Name { name: String },
}

/// Operators come before those that they contain.
const OPERATORS: [&str; 7] = [" not in ", " in ", " is ", " >= ", " <= ", " > ", " < "];

impl Condition<String> {
    /// Reads one comparison. Its name is not resolved yet.
    pub fn parse(text: &str) -> Result<Self, ConditionError> {
        let form = || ConditionError::Form { text: text.to_owned() };
        let text = text.trim();
        for operator in OPERATORS {
            if let Some((name, rest)) = text.split_once(operator) {
                let test = parse_test(operator.trim(), rest.trim()).ok_or_else(form)?;
                return Self::named(name.trim(), test).ok_or_else(form);
            }
        }
        let (name, test) = if let Some(name) = text.strip_prefix("has no ") {
            (name, ValueTest::Has(false))
        } else if let Some(name) = text.strip_prefix("has ") {
            (name, ValueTest::Has(true))
        } else if let Some(name) = text.strip_prefix("not ") {
            (name, ValueTest::Is(false))
        } else {
            (text, ValueTest::Is(true))
        };
        Self::named(name, test).ok_or_else(form)
    }

    /// Reads comparisons that are joined by `and`.
    pub fn parse_all(text: &str) -> Result<Vec<Self>, ConditionError> {
        text.split(" and ").map(Self::parse).collect()
    }

    fn named(name: &str, test: ValueTest) -> Option<Self> {
        let word = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.');
        let reserved = ["", "not", "has", "in", "is", "and"].contains(&name);
        (!reserved && name.chars().all(word)).then(|| Self { name: name.to_owned(), test })
    }

    /// Resolves the name.
    pub fn resolve<N>(&self, look_up: impl Fn(&str) -> Option<N>) -> Result<Condition<N>, ConditionError> {
        let name = look_up(&self.name).ok_or_else(|| ConditionError::Name { name: self.name.clone() })?;
        Ok(Condition { name, test: self.test.clone() })
    }
}

fn parse_test(operator: &str, rest: &str) -> Option<ValueTest> {
    let number = || rest.parse::<f64>().ok().filter(|number| number.is_finite());
    let words = || {
        let words: Vec<String> = rest.split(',').map(|word| word.trim().to_owned()).collect();
        words.iter().all(|word| !word.is_empty()).then_some(words)
    };
    match operator {
        "in" | "is" => words().map(ValueTest::In),
        "not in" => words().map(ValueTest::NotIn),
        ">=" => number().map(ValueTest::AtLeast),
        ">" => number().map(ValueTest::Over),
        "<=" => number().map(ValueTest::AtMost),
        "<" => number().map(ValueTest::Under),
        _ => None,
    }
}

impl<N> Condition<N> {
    /// The words that the value is compared with.
    pub(super) fn words(&self) -> &[String] {
        match &self.test {
            ValueTest::In(words) | ValueTest::NotIn(words) => words,
            _ => &[],
        }
    }

    /// True if `value` fulfils the condition. An unknown value is in no list and has no size. An unknown flag is not
    /// set.
    pub fn holds(&self, value: Option<&ConditionValue<'_>>) -> bool {
        let listed = |list: &[String]| match value {
            Some(ConditionValue::Text(text)) => list.iter().any(|word| word == text.as_ref()),
            Some(ConditionValue::Number(number)) => list.iter().any(|word| word.parse() == Ok(*number)),
            _ => false,
        };
        let number = match value {
            Some(ConditionValue::Number(number)) => Some(*number),
            _ => None,
        };
        match &self.test {
            ValueTest::In(list) => listed(list),
            ValueTest::NotIn(list) => !listed(list),
            ValueTest::AtLeast(than) => number.is_some_and(|number| number >= *than),
            ValueTest::Over(than) => number.is_some_and(|number| number > *than),
            ValueTest::AtMost(than) => number.is_some_and(|number| number <= *than),
            ValueTest::Under(than) => number.is_some_and(|number| number < *than),
            ValueTest::Is(wanted) => matches!(value, Some(ConditionValue::Flag(true))) == *wanted,
            ValueTest::Has(wanted) => value.is_some() == *wanted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holds(condition: &str, value: Option<ConditionValue<'_>>) -> bool {
        Condition::parse(condition).unwrap().holds(value.as_ref())
    }

    #[test]
    fn comparisons_hold_or_not() {
        let text = |text: &'static str| Some(ConditionValue::Text(Cow::Borrowed(text)));
        assert!(
            holds("reason in a, b", text("b")) && !holds("reason in a, b", text("c")) && !holds("reason in a", None)
        );
        assert!(
            holds("reason not in a, b", text("c"))
                && holds("reason not in a", None)
                && !holds("reason not in a", text("a"))
        );
        assert!(holds("reason is a", text("a")) && holds("amount is 5", Some(ConditionValue::Number(5.0))));
        let number = |number| Some(ConditionValue::Number(number));
        assert!(
            holds("amount >= 10", number(10.0)) && !holds("amount > 10", number(10.0)) && !holds("amount >= 1", None)
        );
        assert!(
            holds("amount < 3", number(2.0)) && holds("amount <= 2", number(2.0)) && !holds("amount < 2", number(2.0))
        );
        let flag = |flag| Some(ConditionValue::Flag(flag));
        assert!(holds("proof", flag(true)) && !holds("proof", flag(false)) && !holds("proof", None));
        assert!(holds("not proof", flag(false)) && holds("not proof", None) && !holds("not proof", flag(true)));
        assert!(holds("has tag", text("x")) && !holds("has tag", None) && holds("has no tag", None));
    }

    #[test]
    fn what_is_no_condition_is_refused() {
        for bad in ["", "a b", "x in", "x in a,,b", "x >= y", "x >= inf", "not ", "has", "in a", "x = 5", "$x in a"] {
            let parsed = Condition::parse(bad);
            assert!(parsed.is_err(), "{bad:?} was read as {parsed:?}");
        }
        assert!(Condition::parse("reason is a").unwrap().resolve(|_| None::<()>).is_err());
        assert_eq!(Condition::parse_all("a >= 1 and not b and c in d, e").unwrap().len(), 3);
    }

    #[test]
    fn a_mangled_condition_is_refused_or_is_about_one_of_its_words() {
        crate::mangled::each_text(
            &["a.b >= 1.5 and not c and d not in e, é", "has no f and g is h and i < 2"],
            |text| {
                let Ok(conditions) = Condition::parse_all(text) else { return false };
                for condition in conditions {
                    assert!(text.split_whitespace().any(|word| word == condition.name), "{text:?}");
                    assert!(!condition.holds(None) || text.contains("no"), "{text:?}");
                }
                true
            },
        );
    }
}
