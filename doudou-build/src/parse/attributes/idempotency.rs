//! The attribute `#[idempotency_key]`.

use std::time::Duration;

use syn::{Attribute, LitStr, Meta};

use crate::model::IdempotencyKey;
use crate::parse::finding::Finding;

/// The smallest value of `keep`, the time for which a key and its response are stored.
const MIN_RETENTION: Duration = Duration::from_secs(1);
/// The largest value of `keep`.
const MAX_RETENTION: Duration = Duration::from_hours(3650 * 24);

/// Reads `#[idempotency_key]` or `#[idempotency_key(required, keep = "30d")]`.
pub(super) fn read(attribute: &Attribute) -> Result<IdempotencyKey, Finding> {
    let mut required = false;
    let mut keep = None::<LitStr>;
    if !matches!(attribute.meta, Meta::Path(_)) {
        let parsed = attribute.parse_nested_meta(|option| {
            if option.path.is_ident("required") && !required {
                required = true;
            } else if option.path.is_ident("keep") && keep.is_none() {
                keep = Some(option.value()?.parse()?);
            } else {
                return Err(option.error("unknown option"));
            }
            Ok(())
        });
        if parsed.is_err() {
            let message = "`#[idempotency_key]` takes `required` and `keep`";
            let help = "write `#[idempotency_key(required, keep = \"30d\")]`, or leave either out";
            return Err(Finding::over(attribute, message, "").with_help(help));
        }
    }

    let keep = match keep {
        Some(text) => retention(&text)?,
        None => IdempotencyKey::DEFAULT_RETENTION,
    };
    Ok(IdempotencyKey { required, keep })
}

/// Parses the value of `keep`.
fn retention(text: &LitStr) -> Result<Duration, Finding> {
    match doudou_text::parse_duration(&text.value()) {
        Some(keep) if (MIN_RETENTION..=MAX_RETENTION).contains(&keep) => Ok(keep),
        _ => {
            let message = "`keep` must be a duration from `1s` to `3650d`";
            Err(Finding::new(text.span(), message, "").with_help("write `keep = \"30d\"`"))
        }
    }
}
