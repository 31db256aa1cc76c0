//! Says whether a value is still the same in another type.

use bigdecimal::BigDecimal;
use chrono::{NaiveDateTime, TimeDelta};
use uuid::Uuid;

/// A value as its field has read it.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Seen {
    /// A number. A float has the fewest digits that identify it.
    Number(String),
    /// A date or a time, with all digits.
    Time(String),
    /// Bytes, or text in UTF-8.
    Bytes(Vec<u8>),
    Uuid(Uuid),
    Json(String),
}

impl Seen {
    pub(super) fn moment(time: NaiveDateTime) -> Self {
        Self::Time(time.format("%F %T%.6f").to_string())
    }

    pub(super) fn clock(time: TimeDelta) -> Self {
        let sign = if time < TimeDelta::zero() { "-" } else { "" };
        let seconds = time.abs().num_seconds();
        let micros = time.abs().subsec_micros();
        Self::Time(format!(
            "{sign}{:02}:{:02}:{:02}.{micros:06}",
            seconds / 3600,
            seconds / 60 % 60,
            seconds % 60
        ))
    }

    pub(super) fn text(&self) -> String {
        match self {
            Self::Number(text) | Self::Time(text) | Self::Json(text) => text.clone(),
            Self::Bytes(bytes) => String::from_utf8_lossy(bytes).into_owned(),
            Self::Uuid(uuid) => uuid.to_string(),
        }
    }

    /// Whether a text spells this value, in any way.
    pub(super) fn is_spelt(&self, text: &str) -> bool {
        match self {
            Self::Number(own) => {
                own == text
                    || own.parse::<BigDecimal>().is_ok_and(|own| text.trim().parse() == Ok(own))
            }
            Self::Time(own) => {
                let text = text.trim_end_matches('Z').replace('T', " ");
                own.strip_prefix(&text)
                    .is_some_and(|rest| rest.trim_matches(['0', ':', '.', ' ']).is_empty())
            }
            Self::Uuid(own) => text.trim_start_matches("0x").parse() == Ok(*own),
            Self::Json(own) => own.replace([' ', '\n'], "") == text.replace([' ', '\n'], ""),
            Self::Bytes(own) => own == text.as_bytes(),
        }
    }

    /// Whether `new` means the same.
    pub(super) fn means(&self, new: &Self) -> bool {
        match (self, new) {
            (Self::Bytes(_), Self::Bytes(_)) => self == new,
            (Self::Uuid(uuid), Self::Bytes(bytes)) | (Self::Bytes(bytes), Self::Uuid(uuid))
                if bytes == uuid.as_bytes() =>
            {
                true
            }
            (Self::Bytes(word), Self::Number(number)) if word == b"true" => number == "1",
            // A float may be written with more digits than identify it.
            (Self::Number(number), Self::Bytes(_) | Self::Json(_)) if new.text().contains('e') => {
                number.parse::<f64>() == new.text().parse()
            }
            (Self::Bytes(_), _) | (Self::Json(_), Self::Number(_)) => new.is_spelt(&self.text()),
            (Self::Json(_), Self::Bytes(_)) => self.text() == new.text(),
            _ => self.is_spelt(&new.text()),
        }
    }

    /// Whether this is exactly the `f32` that `new` shows, as -2147483648 is shown as -2147483600.
    pub(super) fn is_single(&self, new: &Self) -> bool {
        let exact =
            new.text().parse::<f32>().ok().and_then(|float| BigDecimal::try_from(float).ok());
        exact.is_some_and(|exact| self.text().parse() == Ok(exact))
    }

    /// Whether this is a text whose spelling `new` has lost, as 7 has that of `007`.
    pub(super) fn is_respelt(&self, new: &Self) -> bool {
        let text = self.text();
        match (self, new) {
            (Self::Bytes(_), Self::Number(number)) => {
                let short = if text.contains('.') {
                    text.trim_end_matches('0').trim_end_matches('.')
                } else {
                    &text
                };
                !number
                    .parse::<BigDecimal>()
                    .is_ok_and(|number| number.normalized().to_plain_string() == short)
            }
            (Self::Bytes(_), Self::Time(time)) => !time.starts_with(&text),
            (Self::Bytes(_), Self::Uuid(_)) => text.len() == 32,
            // The part that was cut off had only zeros.
            (Self::Time(_), Self::Bytes(cut)) => {
                cut.len() < "07:30:00".len() || cut.len() == "2026-01-05 07:30".len()
            }
            _ => false,
        }
    }
}
