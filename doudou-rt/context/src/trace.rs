//! W3C Trace Context.

use std::fmt;

use http::header::{HeaderMap, HeaderName, HeaderValue};

use crate::random;

/// The trace context header.
pub const TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");
const TRACESTATE: HeaderName = HeaderName::from_static("tracestate");

/// The propagated flags: sampled and random trace id.
const KNOWN_FLAGS: u8 = 0b11;

/// Maximum number of members in `tracestate`.
const MAX_MEMBERS: usize = 32;

/// The [W3C Trace Context](https://www.w3.org/TR/trace-context/) of a request: its `traceparent`
/// and `tracestate` headers.
///
/// ```
/// # use doudou_context::TraceContext;
/// use http::HeaderMap;
///
/// let mut headers = HeaderMap::new();
/// let traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
/// headers.insert("traceparent", traceparent.parse()?);
/// let trace = TraceContext::from_headers(&headers).unwrap();
/// assert_eq!(trace.trace_id().to_string(), "0af7651916cd43dd8448eb211c80319c");
/// assert!(trace.is_sampled());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TraceContext {
    trace: TraceId,
    parent: SpanId,
    flags: u8,
    state: Option<HeaderValue>,
    /// Whether the parent span is recorded by this process. Outgoing calls then use it directly.
    recorded: bool,
}

impl TraceContext {
    /// Parses the headers. Returns `None` without a valid `traceparent`. An invalid `tracestate` is
    /// ignored.
    pub fn from_headers(headers: &HeaderMap) -> Option<Self> {
        let mut lines = headers.get_all(TRACEPARENT).iter();
        let line = lines.next()?;
        if lines.next().is_some() {
            return None;
        }
        let (trace, parent, flags) = traceparent(line.as_bytes())?;
        Some(Self { trace, parent, flags, state: tracestate(headers), recorded: false })
    }

    /// Creates the context of a locally recorded span; `None` if an id is zero.
    #[doc(hidden)]
    pub fn of_recorded_span(
        trace: [u8; 16],
        span: [u8; 8],
        flags: u8,
        state: Option<HeaderValue>,
    ) -> Option<Self> {
        let trace = u128::from_be_bytes(trace);
        let parent = u64::from_be_bytes(span);
        if trace == 0 || parent == 0 {
            return None;
        }
        let flags = flags & KNOWN_FLAGS;
        Some(Self { trace: TraceId(trace), parent: SpanId(parent), flags, state, recorded: true })
    }

    /// Returns the supported trace flags.
    #[doc(hidden)]
    #[inline]
    pub fn flags(&self) -> u8 {
        self.flags
    }

    /// Returns the trace id.
    #[inline]
    pub fn trace_id(&self) -> TraceId {
        self.trace
    }

    /// Returns the id of the caller's span.
    #[inline]
    pub fn parent_id(&self) -> SpanId {
        self.parent
    }

    /// Whether the caller may have recorded the trace.
    #[inline]
    pub fn is_sampled(&self) -> bool {
        self.flags & 1 != 0
    }

    /// Returns the vendor-specific `tracestate`, joined into one line.
    pub fn state(&self) -> Option<&str> {
        self.state.as_ref()?.to_str().ok()
    }

    /// Returns a context with the same trace id and a new span id.
    #[must_use]
    pub fn child(&self) -> Self {
        // Zero is an invalid span id.
        Self { parent: SpanId(random().max(1)), ..self.clone() }
    }

    /// Returns the context for an outgoing call: the current span if it is recorded here, otherwise
    /// a new child.
    #[doc(hidden)]
    pub fn for_call(&self) -> Self {
        if self.recorded {
            return self.clone();
        }
        self.child()
    }

    /// Returns a context with the same trace id, and the span id plus `offset`.
    pub(crate) fn shifted(&self, offset: u64) -> Self {
        Self { parent: SpanId(self.parent.0.wrapping_add(offset).max(1)), ..self.clone() }
    }

    /// Whether both have the same trace id and span id.
    #[doc(hidden)]
    pub fn is_same_span(&self, other: &Self) -> bool {
        (self.trace, self.parent) == (other.trace, other.parent)
    }

    /// Writes `traceparent` and `tracestate`, replacing existing values.
    pub fn write(&self, headers: &mut HeaderMap) {
        if let Ok(value) = HeaderValue::try_from(self.to_string()) {
            headers.insert(TRACEPARENT, value);
        }
        match &self.state {
            Some(state) => headers.insert(TRACESTATE, state.clone()),
            None => headers.remove(TRACESTATE),
        };
    }
}

impl fmt::Display for TraceContext {
    /// Formats a version 00 `traceparent` value.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "00-{}-{}-{:02x}", self.trace, self.parent, self.flags)
    }
}

/// The id of a trace: 16 bytes, shown as 32 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct TraceId(u128);

impl TraceId {
    /// Returns the big-endian bytes.
    pub fn to_bytes(self) -> [u8; 16] {
        self.0.to_be_bytes()
    }
}

impl fmt::Display for TraceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// The id of a span: 8 bytes, shown as 16 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct SpanId(u64);

impl SpanId {
    /// Returns the big-endian bytes.
    pub fn to_bytes(self) -> [u8; 8] {
        self.0.to_be_bytes()
    }
}

impl fmt::Display for SpanId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// Parses `version-trace-parent-flags`. Future versions may append fields.
fn traceparent(text: &[u8]) -> Option<(TraceId, SpanId, u8)> {
    // The four fields have 2, 32, 16 and 2 digits, and a dash stands between them.
    let (known, rest) = text.split_at_checked(55)?;
    let version = hex(&known[..2])?;
    let has_dashes = [2, 35, 52].iter().all(|&at| known[at] == b'-');
    let is_valid_for_version = match version {
        0 => rest.is_empty(),
        // The specification forbids this version.
        0xff => false,
        _ => rest.first().is_none_or(|&byte| byte == b'-'),
    };
    if !has_dashes || !is_valid_for_version {
        return None;
    }

    let trace = hex(&known[3..35])?;
    let parent = u64::try_from(hex(&known[36..52])?).ok()?;
    let flags = u8::try_from(hex(&known[53..])?).ok()?;
    if trace == 0 || parent == 0 {
        return None;
    }
    Some((TraceId(trace), SpanId(parent), flags & KNOWN_FLAGS))
}

/// Parses hexadecimal digits. The specification allows only lower case.
fn hex(digits: &[u8]) -> Option<u128> {
    digits.iter().try_fold(0, |number, &digit| {
        let value = match digit {
            b'0'..=b'9' => digit - b'0',
            b'a'..=b'f' => digit - b'a' + 10,
            _ => return None,
        };
        Some(number << 4 | u128::from(value))
    })
}

/// Joins the `tracestate` headers; `None` if they are invalid.
fn tracestate(headers: &HeaderMap) -> Option<HeaderValue> {
    let mut lines = headers.get_all(TRACESTATE).iter();
    let first = lines.next()?;
    let Some(second) = lines.next() else {
        let text = first.to_str().ok()?;
        return if is_state(text) { Some(first.clone()) } else { None };
    };
    let mut joined = format!("{},{}", first.to_str().ok()?, second.to_str().ok()?);
    for line in lines {
        joined.push(',');
        joined.push_str(line.to_str().ok()?);
    }
    if !is_state(&joined) {
        return None;
    }
    HeaderValue::try_from(&joined).ok()
}

/// Whether `text` is a valid `tracestate`: a list of `key=value` members with distinct keys.
fn is_state(text: &str) -> bool {
    let members: Vec<&str> = text
        .split(',')
        .map(|member| member.trim_matches([' ', '\t']))
        .filter(|member| !member.is_empty())
        .collect();
    if members.is_empty() || members.len() > MAX_MEMBERS {
        return false;
    }

    let mut keys = Vec::new();
    for member in members {
        let Some((key, value)) = member.split_once('=') else { return false };
        if keys.contains(&key) || !is_key(key) || !is_value(value) {
            return false;
        }
        keys.push(key);
    }
    true
}

/// Whether `key` is valid by Trace Context Level 2, which admits all keys of Level 1.
fn is_key(key: &str) -> bool {
    let is_first = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit();
    key.len() <= 256
        && key.starts_with(is_first)
        && key.chars().all(|letter| is_first(letter) || "_-*/@".contains(letter))
}

fn is_value(value: &str) -> bool {
    (1..=256).contains(&value.len())
        && !value.ends_with(' ')
        && value.bytes().all(|byte| matches!(byte, b' '..=b'~') && byte != b'=')
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
    const PARENT: &str = "b7ad6b7169203331";

    fn read(parents: &[&str], states: &[&str]) -> Option<TraceContext> {
        let mut headers = HeaderMap::new();
        for parent in parents {
            headers.append(TRACEPARENT, HeaderValue::from_str(parent).unwrap());
        }
        for state in states {
            headers.append(TRACESTATE, HeaderValue::from_bytes(state.as_bytes()).unwrap());
        }
        TraceContext::from_headers(&headers)
    }

    #[test]
    fn a_valid_parent_is_read_and_written_again() {
        for (flags, passed, sampled) in
            [("00", "00", false), ("01", "01", true), ("ff", "03", true)]
        {
            let trace = read(&[&format!("00-{TRACE}-{PARENT}-{flags}")], &[]).unwrap();
            assert_eq!(trace.to_string(), format!("00-{TRACE}-{PARENT}-{passed}"));
            assert_eq!(trace.is_sampled(), sampled);
            assert_eq!(trace.trace_id().to_bytes()[..2], [0x0a, 0xf7]);
            assert_eq!(trace.parent_id().to_bytes()[..2], [0xb7, 0xad]);
        }
        // A future version.
        for later in ["", "-", "-what comes later"] {
            let trace = read(&[&format!("cc-{TRACE}-{PARENT}-01{later}")], &[]).unwrap();
            assert_eq!(trace.to_string(), format!("00-{TRACE}-{PARENT}-01"));
        }
    }

    #[test]
    fn a_malformed_traceparent_is_ignored() {
        let zero_trace = "0".repeat(32);
        let zero_parent = "0".repeat(16);
        for wrong in [
            String::new(),
            "00-1-2-01".to_owned(),
            format!("ff-{TRACE}-{PARENT}-01"),
            format!("0-{TRACE}-{PARENT}-01"),
            format!("0x-{TRACE}-{PARENT}-01"),
            format!("00-{}-{PARENT}-01", TRACE.to_uppercase()),
            format!("00-{TRACE}-{}-01", PARENT.to_uppercase()),
            format!("00-{zero_trace}-{PARENT}-01"),
            format!("00-{TRACE}-{zero_parent}-01"),
            format!("00-{TRACE}-{PARENT}-1"),
            format!("00-{TRACE}-{PARENT}-0A"),
            format!("00-{TRACE}-{PARENT}-01-"),
            format!("00-{TRACE}-{PARENT}-011"),
            format!("cc-{TRACE}-{PARENT}-01."),
            format!("00_{TRACE}_{PARENT}_01"),
            format!(" 00-{TRACE}-{PARENT}-01"),
        ] {
            assert_eq!(read(&[&wrong], &["a=1"]), None, "{wrong}");
        }
        let parent = format!("00-{TRACE}-{PARENT}-01");
        assert_eq!(read(&[&parent, &parent], &[]), None);
        assert_eq!(read(&[], &["a=1"]), None);
    }

    #[test]
    fn a_state_is_kept_whole_or_not_at_all() {
        let parent = format!("00-{TRACE}-{PARENT}-01");
        let state = |lines: &[&str]| read(&[&parent], lines).unwrap().state().map(str::to_owned);
        let most = (0..32).map(|number| format!("k{number}=v")).collect::<Vec<_>>().join(",");
        for valid in ["a=1", "a=1,b=2", "a=1 , b=2,", "0t@sys=x y", "a@1=x", "a=!~", &most] {
            assert_eq!(state(&[valid]).as_deref(), Some(valid));
        }
        assert_eq!(state(&["a=1", "b=2", "c=3"]).as_deref(), Some("a=1,b=2,c=3"));
        let long = format!("a={}", "x".repeat(257));
        let key = format!("{}=1", "k".repeat(257));
        for wrong in [
            "",
            ",",
            "a",
            "a=",
            "=1",
            "A=1",
            "a=1,a=2",
            "a=b=c",
            "@a=1",
            "é=1",
            &long,
            &key,
            &format!("{most},one_more=v"),
        ] {
            assert_eq!(state(&[wrong]), None, "{wrong}");
        }
        assert_eq!(state(&["a=1", "a=2"]), None);
    }

    #[test]
    fn a_child_is_another_span_of_the_same_trace() {
        let trace = read(&[&format!("00-{TRACE}-{PARENT}-01")], &["a=1"]).unwrap();
        let one = trace.child();
        let other = trace.child();
        assert_eq!((one.trace_id(), one.state()), (trace.trace_id(), Some("a=1")));
        assert!(one.parent_id() != trace.parent_id() && one.parent_id() != other.parent_id());
        let mut headers = HeaderMap::new();
        headers.insert(TRACESTATE, HeaderValue::from_static("old=1"));
        one.write(&mut headers);
        assert_eq!(TraceContext::from_headers(&headers), Some(one));
    }

    #[test]
    fn mutated_trace_headers_are_parsed_correctly_or_ignored() {
        let form = format!("00-{TRACE}-{PARENT}-01");
        for round in 0..20_000_u64 {
            let mut bytes = form.clone().into_bytes();
            let mut bits = random() ^ round;
            for _ in 0..=(bits % 3) {
                bits = bits.rotate_left(17).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                let at = (bits >> 8) as usize % bytes.len();
                match bits % 4 {
                    0 => bytes.truncate(at.max(1)),
                    1 => bytes.insert(at, (bits >> 32) as u8),
                    _ => bytes[at] = (bits >> 40) as u8,
                }
            }
            if let Some((trace, parent, _)) = traceparent(&bytes) {
                let shown = format!("-{trace}-{parent}-");
                assert_eq!(&bytes[2..53], shown.as_bytes());
            }
            if let Ok(value) = HeaderValue::from_bytes(&bytes) {
                let mut headers = HeaderMap::new();
                headers.insert(TRACEPARENT, HeaderValue::from_str(&form).unwrap());
                headers.insert(TRACESTATE, value);
                let _ = TraceContext::from_headers(&headers).unwrap();
            }
        }
    }
}
