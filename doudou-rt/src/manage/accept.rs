//! Content negotiation between HTML and JSON.

use http::HeaderMap;
use http::header::ACCEPT;

/// Whether `Accept` ranks JSON above HTML (RFC 9110, section 12.5.1). HTML wins a tie.
pub(super) fn prefers_json(headers: &HeaderMap) -> bool {
    let json = weight(headers, ["application/json", "application/*", "*/*"]);
    let html = weight(headers, ["text/html", "text/*", "*/*"]);
    json > html
}

/// Returns the weight that `Accept` gives a media type, or 0 if it doesn't accept the type.
///
/// `matching_ranges` are the media ranges that include the type, from the most specific. The most
/// specific one that is listed determines the weight.
fn weight(headers: &HeaderMap, matching_ranges: [&str; 3]) -> f32 {
    for wanted in matching_ranges {
        let values = headers.get_all(ACCEPT).iter().filter_map(|value| value.to_str().ok());
        for element in values.flat_map(|value| value.split(',')) {
            let mut parts = element.split(';').map(str::trim);
            let range = parts.next().unwrap_or_default();
            if range.eq_ignore_ascii_case(wanted) {
                return match parts.find_map(|parameter| parameter.strip_prefix("q=")) {
                    Some(text) => parse_weight(text),
                    None => 1.0,
                };
            }
        }
    }
    0.0
}

/// Parses the value of a `q` parameter. Anything but a number from 0 to 1 counts as 0.
fn parse_weight(text: &str) -> f32 {
    match text.parse::<f32>() {
        Ok(weight) if (0.0..=1.0).contains(&weight) => weight,
        _ => 0.0,
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    #[test]
    fn the_greater_weight_wins_and_html_otherwise() {
        for (accept, expected) in [
            ("application/json", true),
            ("APPLICATION/JSON; q=0.5", true),
            ("application/*", true),
            ("text/html;q=0.5, application/json", true),
            ("text/html;q=0, */*", true),
            ("*/*", false),
            ("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", false),
            ("text/html, application/json", false),
            ("application/json;q=0.2, text/*;q=0.3", false),
            ("application/json;q=x", false),
            ("", false),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(ACCEPT, HeaderValue::from_static(accept));
            assert_eq!(prefers_json(&headers), expected, "{accept}");
        }
        assert!(!prefers_json(&HeaderMap::new()));
    }
}
