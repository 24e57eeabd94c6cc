//! Parses a node's metrics, in the part of Prometheus' text format that nodes write.

use std::collections::BTreeMap;

/// Names and values of labels.
type MetricLabels = Vec<(String, String)>;

/// One sample of the page.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct MetricSample {
    pub(crate) name: String,
    pub(crate) labels: MetricLabels,
    pub(crate) value: f64,
}

/// All samples of a node.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct MetricsPage {
    samples: Vec<MetricSample>,
}

/// Number of durations up to each bound, in seconds. Bounds are cumulative.
type Bounds = BTreeMap<u64, f64>;

impl MetricsPage {
    /// Other lines are ignored, because a newer node may write more.
    pub(crate) fn parse(text: &str) -> Self {
        Self { samples: text.lines().filter_map(sample).collect() }
    }

    /// Adds up samples of several nodes that have the same name and labels.
    pub(crate) fn sum(pages: &[&Self]) -> Self {
        let mut sums: BTreeMap<(&String, &MetricLabels), f64> = BTreeMap::new();
        for sample in pages.iter().flat_map(|page| &page.samples) {
            *sums.entry((&sample.name, &sample.labels)).or_default() += sample.value;
        }
        let samples = sums.into_iter();
        let samples =
            samples.map(|((name, labels), value)| MetricSample { name: name.clone(), labels: labels.clone(), value });
        Self { samples: samples.collect() }
    }

    pub(crate) fn samples(&self) -> &[MetricSample] {
        &self.samples
    }

    /// The value of a metric without labels.
    pub(crate) fn value(&self, name: &str) -> Option<f64> {
        self.samples.iter().find(|sample| sample.name == name && sample.labels.is_empty()).map(|sample| sample.value)
    }

    /// The values of a metric with one label, by that label.
    pub(crate) fn by_label<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a str, f64)> {
        let named = self.samples.iter().filter(move |sample| sample.name == name);
        named.filter_map(|sample| Some((sample.labels.first()?.1.as_str(), sample.value)))
    }

    /// Growth of a counter since `before`. After a restart the counter starts at zero.
    pub(crate) fn growth(&self, before: &Self, name: &str) -> Option<f64> {
        let now = self.value(name)?;
        let then = before.value(name).filter(|then| *then <= now).unwrap_or(0.0);
        Some(now - then)
    }

    /// The duration in seconds that this share of the durations since `before` did not exceed, interpolated within its
    /// bucket. `None` without any durations.
    pub(crate) fn quantile(&self, before: &Self, histogram: &str, share: f64) -> Option<f64> {
        let now = self.bounds(histogram);
        let then = before.bounds(histogram);
        let restarted = now.iter().any(|(bound, count)| then.get(bound).is_some_and(|then| then > count));
        let grown = |(bound, count): (&u64, &f64)| {
            let then = then.get(bound).copied().filter(|_| !restarted).unwrap_or(0.0);
            (f64::from_bits(*bound), count - then)
        };
        let grown: Vec<(f64, f64)> = now.iter().map(grown).collect();
        let wanted = grown.last().map(|(_, all)| all * share).filter(|wanted| *wanted > 0.0)?;
        let mut below = 0.0;
        let mut counted = 0.0;
        for (bound, count) in grown {
            if count >= wanted {
                // The last bucket has no upper bound, so its lower one is returned.
                let part = (wanted - counted) / (count - counted);
                return Some(if bound.is_finite() { below + (bound - below) * part } else { below });
            }
            below = bound;
            counted = count;
        }
        None
    }

    /// Bounds are stored as bits, which sort like the numbers because these are positive.
    fn bounds(&self, histogram: &str) -> Bounds {
        let classes = self.samples.iter().filter(|sample| sample.name.strip_suffix("_bucket") == Some(histogram));
        let class = |sample: &MetricSample| {
            let (_, bound) = sample.labels.iter().find(|(label, _)| label == "le")?;
            Some((bound.parse::<f64>().ok().filter(|bound| *bound >= 0.0)?.to_bits(), sample.value))
        };
        classes.filter_map(class).collect()
    }
}

/// Parses `name{label="value"} 1.5`, with or without a timestamp.
fn sample(line: &str) -> Option<MetricSample> {
    let line = line.trim();
    let name_end = line.find(['{', ' ']).filter(|end| *end > 0 && !line.starts_with('#'))?;
    let (name, rest) = line.split_at(name_end);
    let (labels, rest) = match rest.strip_prefix('{') {
        Some(labels) => read_labels(labels)?,
        None => (Vec::new(), rest),
    };
    let value = rest.split_whitespace().next()?.parse().ok()?;
    Some(MetricSample { name: name.to_owned(), labels, value })
}

/// Parses labels up to the closing brace. Returns them with the rest of the line.
fn read_labels(mut text: &str) -> Option<(MetricLabels, &str)> {
    let mut labels = Vec::new();
    loop {
        text = text.trim_start_matches([',', ' ']);
        if let Some(rest) = text.strip_prefix('}') {
            return Some((labels, rest));
        }
        let (name, quoted) = text.split_once("=\"")?;
        let mut value = String::new();
        let mut escaped = false;
        let mut end = None;
        for (at, c) in quoted.char_indices() {
            match (escaped, c) {
                (true, 'n') => value.push('\n'),
                (true, c) => value.push(c),
                (false, '\\') => {}
                (false, '"') => {
                    end = Some(at + 1);
                    break;
                }
                (false, c) => value.push(c),
            }
            escaped = !escaped && c == '\\';
        }
        labels.push((name.trim().to_owned(), value));
        text = &quoted[end?..];
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "\
# HELP campanile_sessions Sessions that are logged in
# TYPE campanile_sessions gauge
campanile_sessions 12
campanile_requests_total 100
campanile_shard_lag{shard=\"meta\"} 0
campanile_shard_lag{shard=\"3\"} 7
odd{a=\"x \\\"}\\\\ \\n\",b=\"2\"} 1.5e3 1798761599
acks_bucket{le=\"0.001\"} 10
acks_bucket{le=\"0.0025\"} 30
acks_bucket{le=\"+Inf\"} 40
";

    #[test]
    fn values_are_found_by_name_and_label() {
        let page = MetricsPage::parse(PAGE);
        assert_eq!((page.value("campanile_sessions"), page.value("campanile_shard_lag")), (Some(12.0), None));
        assert_eq!(page.by_label("campanile_shard_lag").collect::<Vec<_>>(), [("meta", 0.0), ("3", 7.0)]);
        let odd = page.samples().iter().find(|sample| sample.name == "odd").unwrap();
        assert_eq!((odd.labels[0].1.as_str(), odd.labels[1].1.as_str(), odd.value), ("x \"}\\ \n", "2", 1_500.0));
    }

    #[test]
    fn nodes_are_added_up() {
        let page = MetricsPage::parse(PAGE);
        let other = MetricsPage::parse("campanile_sessions 3\nmore 1");
        let sum = MetricsPage::sum(&[&page, &other]);
        assert_eq!((sum.value("campanile_sessions"), sum.value("more")), (Some(15.0), Some(1.0)));
        assert_eq!(sum.by_label("campanile_shard_lag").map(|(_, lag)| lag).sum::<f64>(), 7.0);
    }

    #[test]
    fn what_is_no_sample_is_passed_over() {
        let torn =
            ["", "name", "name{", "name{a=\"1} 2", "name{a=\"1\"}", "name x", "{a=\"1\"} 2", "# EOF", "é{ü=\"\\"];
        assert_eq!(MetricsPage::parse(&torn.join("\n")), MetricsPage::default());
    }

    #[test]
    fn a_counter_that_began_anew_counts_from_zero() {
        let page = |count: u32| MetricsPage::parse(&format!("n {count}"));
        assert_eq!(page(50).growth(&page(20), "n"), Some(30.0));
        assert_eq!(page(5).growth(&page(20), "n"), Some(5.0));
        assert_eq!(page(5).growth(&page(20), "m"), None);
    }

    #[test]
    fn quantiles_are_of_what_came_since() {
        let page = MetricsPage::parse(PAGE);
        let none = MetricsPage::default();
        let ms = |before: &MetricsPage, share| page.quantile(before, "acks", share).map(|s| (s * 1e5).round() / 1e2);
        assert_eq!((ms(&none, 0.25), ms(&none, 0.5), ms(&none, 0.99)), (Some(1.0), Some(1.75), Some(2.5)));
        assert_eq!(ms(&page, 0.5), None, "nothing came");
        let before = MetricsPage::parse(
            "acks_bucket{le=\"0.001\"} 10\nacks_bucket{le=\"0.0025\"} 10\nacks_bucket{le=\"+Inf\"} 10",
        );
        assert_eq!(ms(&before, 0.4), Some(1.9));
        let restarted = MetricsPage::parse("acks_bucket{le=\"0.001\"} 11\nacks_bucket{le=\"+Inf\"} 99");
        assert_eq!(ms(&restarted, 0.5), Some(1.75));
    }

    #[test]
    fn a_mangled_line_hides_no_later_one() {
        crate::mangled::each_text(&PAGE.lines().collect::<Vec<_>>(), |text| {
            assert_eq!(MetricsPage::parse(&format!("{text}\nzz_last 7")).value("zz_last"), Some(7.0));
            true
        });
    }
}
