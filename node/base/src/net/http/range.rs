//! Requests for a part of a resource (RFC 9110 §14).

use actix_web::http::header::{HeaderMap, HeaderValue, IF_RANGE, RANGE, Range};

/// The requested part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestedRange {
    Whole,
    /// From the first position up to, but not including, the second.
    Part(u64, u64),
    /// The part begins behind the end.
    OutOfBounds,
}

/// Finds the requested part of `size` bytes. `tag` identifies this version of them.
pub fn requested_range(headers: &HeaderMap, tag: &HeaderValue, size: u64) -> RequestedRange {
    let is_other_version = headers.get(IF_RANGE).is_some_and(|wanted| wanted != tag);
    let Some(range) = headers.get(RANGE).filter(|_| !is_other_version) else { return RequestedRange::Whole };
    // Ranges that are not supported are ignored (RFC 9110 §14.2), and so are several parts at once.
    match range.to_str().ok().and_then(|range| range.parse().ok()) {
        Some(Range::Bytes(parts)) if parts.len() == 1 => match parts[0].to_satisfiable_range(size) {
            Some((first, last)) => RequestedRange::Part(first, last + 1),
            None => RequestedRange::OutOfBounds,
        },
        _ => RequestedRange::Whole,
    }
}

#[cfg(test)]
mod tests {
    use actix_web::http::header::HeaderName;

    use super::*;

    #[test]
    fn a_part_is_given_as_it_is_asked_for() {
        let tag = HeaderValue::from_static("\"a\"");
        let wanted = |lines: &[(HeaderName, &'static str)]| {
            let lines = lines.iter().map(|(name, value)| (name.clone(), HeaderValue::from_static(value)));
            requested_range(&lines.collect(), &tag, 1_000)
        };
        assert_eq!(wanted(&[]), RequestedRange::Whole);
        assert_eq!(wanted(&[(RANGE, "bytes=512-")]), RequestedRange::Part(512, 1_000));
        assert_eq!(wanted(&[(RANGE, "bytes=0-99")]), RequestedRange::Part(0, 100));
        assert_eq!(wanted(&[(RANGE, "bytes=-10")]), RequestedRange::Part(990, 1_000));
        assert_eq!(wanted(&[(RANGE, "bytes=1000-")]), RequestedRange::OutOfBounds);
        assert_eq!(wanted(&[(RANGE, "bytes=512-"), (IF_RANGE, "\"a\"")]), RequestedRange::Part(512, 1_000));
        assert_eq!(wanted(&[(RANGE, "bytes=512-"), (IF_RANGE, "\"b\"")]), RequestedRange::Whole, "of another copy");
        assert_eq!(wanted(&[(RANGE, "bytes=0-1,5-6")]), RequestedRange::Whole);
        assert_eq!(wanted(&[(RANGE, "lines=1-2")]), RequestedRange::Whole);
    }
}
