//! The annotations that generated clients and the runtime interpret.

use super::Method;

/// Key of the annotation that limits the duration of a call.
const TIMEOUT: &str = "timeout";

/// Key of the annotation that marks a method as safe to retry.
const IDEMPOTENT: &str = "idempotent";

/// Describes the expected value if `value` is invalid for `key`.
pub(crate) fn refusal(key: &str, value: &str) -> Option<&'static str> {
    match key {
        TIMEOUT if millis(value).is_none() => {
            Some("a duration above zero, such as `500ms` or `1m30s`")
        }
        IDEMPOTENT if flag(value).is_none() => Some("`true` or `false`"),
        _ => None,
    }
}

impl Method {
    /// Returns the annotated call timeout in milliseconds.
    pub(crate) fn timeout(&self) -> Option<u64> {
        millis(self.annotation(TIMEOUT)?)
    }

    /// Returns the value of the `idempotent` annotation.
    pub(crate) fn idempotent(&self) -> Option<bool> {
        flag(self.annotation(IDEMPOTENT)?)
    }

    fn annotation(&self, key: &str) -> Option<&str> {
        self.annotations.iter().find(|(found, _)| found == key).map(|(_, value)| &**value)
    }
}

fn flag(value: &str) -> Option<bool> {
    value.parse().ok()
}

/// Reads `15s`, `500ms`, `1m30s` or plain seconds, as the server does when it starts.
fn millis(text: &str) -> Option<u64> {
    let millis = doudou_text::parse_duration(text)?.as_nanos().div_ceil(1_000_000);
    u64::try_from(millis).ok().filter(|millis| *millis > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_is_a_duration_as_the_server_reads_it() {
        for (text, expected) in
            [("2", 2_000), ("2s", 2_000), ("500ms", 500), ("1m30s", 90_000), ("1h", 3_600_000)]
        {
            assert_eq!(millis(text), Some(expected), "{text}");
        }
        for wrong in ["", "0", "0s", "s", "-1s", "1m30", "99999999999999999999h"] {
            assert_eq!(millis(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn only_known_annotations_are_validated() {
        assert_eq!(refusal("audit", "soon"), None);
        assert_eq!(refusal("idempotent", "yes"), Some("`true` or `false`"));
        assert!(refusal("timeout", "soon").is_some());
    }
}
