//! Rewrites the times that Jackson reads to the spellings of chrono and time.
//!
//! A time without an offset is in the zone that the service's database declares, or else in UTC.

use std::time::UNIX_EPOCH;

use super::tokens::Tokens;

/// The layout of chrono's `DateTime`.
pub(crate) const WITH_OFFSET: &str = "0000-00-00T00:00:00Z";
/// The layout of chrono's `NaiveDateTime`.
pub(crate) const WITHOUT_OFFSET: &str = "0000-00-00T00:00:00";

const DAY: i64 = 86_400;
const UNCLEAR: &str =
    "this number may count days, seconds or milliseconds; send a text such as 2026-01-31T10:00:00Z";

/// A time as it was sent.
#[derive(Default)]
struct Sent {
    /// The seconds since 1970 on the sender's clock.
    seconds: i64,
    /// The digits after the point.
    fraction: String,
    /// The seconds by which that clock is ahead of UTC, if the text states them.
    offset: Option<i64>,
}

/// Returns the JSON of a time in `layout`, or the reason why it is ambiguous. Returns `None` for a
/// value that needs no change or is no time.
pub(super) fn respelled(
    tokens: &Tokens<'_>,
    at: usize,
    layout: &str,
) -> Option<Result<String, &'static str>> {
    let has_date = layout.contains('-');
    let has_offset = layout.ends_with('Z');
    let text = tokens.text(at).unwrap_or_else(|| tokens.raw(at).into());
    let text = str::from_utf8(&text).ok()?.trim_ascii();
    let sent = if tokens.raw(at)[0] == b'[' {
        let fields = tokens.children(at).take(8).map(|at| str::from_utf8(tokens.raw(at)).ok());
        of_array(&fields.collect::<Option<Vec<_>>>()?, has_date)?
    } else if !has_date {
        of_text(&format!("1970-01-01T{text}")).filter(|sent| sent.offset.is_none())?
    } else if let Ok(number) = text.parse::<i64>() {
        // Java writes a `Date` in milliseconds, an `Instant` in seconds and a `LocalDate` in days.
        let may_be_days = !layout.contains(':') && (1..1_000_000).contains(&number.unsigned_abs());
        // A text may also be a year, or a date such as `20260131`.
        let least = if tokens.raw(at)[0] == b'"' { 1 } else { 1_000_000_000 };
        if may_be_days || (least..10_000_000_000).contains(&number) {
            return Some(Err(UNCLEAR));
        }
        let fraction = format!("{:03}", number.rem_euclid(1000));
        Sent { seconds: number.div_euclid(1000), fraction, offset: Some(0) }
    } else if let Ok(time) = httpdate::parse_http_date(text) {
        let seconds = time.duration_since(UNIX_EPOCH).ok()?.as_secs().cast_signed();
        Sent { seconds, offset: Some(0), ..Sent::default() }
    } else if let Some((whole, fraction)) = text.split_once('.').filter(|_| !text.contains('-')) {
        Sent { seconds: number(whole)?, fraction: digits(fraction)?.into(), offset: Some(0) }
    } else {
        of_text(text)?
    };
    // chrono reads these offsets. Another spelling could select another variant of an untagged enum.
    let is_complete = text.get(16..17) == Some(":")
        && !matches!(text.as_bytes(), [.., b'+' | b'-', _, _] | [.., b']']);
    if has_offset && sent.offset.is_some() && is_complete {
        return None;
    }
    let is_instant = !text.contains('-') || text.starts_with('-');
    let (local, offset) = match sent.offset {
        None => (sent.seconds, zone_offset(sent.seconds, true)),
        Some(offset) if has_offset && !is_instant => (sent.seconds, offset),
        Some(offset) => {
            let own = zone_offset(sent.seconds - offset, false);
            (sent.seconds - offset + own, own)
        }
    };
    let written = write(local, &sent.fraction, offset, layout)?;
    (written.as_bytes() != tokens.raw(at)).then_some(Ok(written))
}

/// Like [`respelled`], for the JSON of one value.
pub(crate) fn respelled_json(json: &str, layout: &str) -> Option<Result<String, &'static str>> {
    respelled(&Tokens::scan(json.as_bytes())?, 0, layout)
}

/// Returns the milliseconds since 1970 of a time as chrono writes it.
pub(crate) fn to_millis(text: &str) -> Option<i64> {
    let Sent { seconds, fraction, offset } = of_text(text)?;
    let offset = offset.unwrap_or_else(|| zone_offset(seconds, true));
    let millis = number(format!("{fraction:0<3}").get(..3)?)?;
    Some((seconds - offset) * 1000 + millis)
}

/// Returns the JSON of an instant in UTC, such as `"2026-01-31T02:00:00.000+00:00"`.
pub(crate) fn utc_json(millis: i64) -> Option<String> {
    let fraction = format!("{:03}", millis.rem_euclid(1000));
    write(millis.div_euclid(1000), &fraction, 0, WITH_OFFSET)
}

/// Returns the JSON of a time as chrono writes it, as local time in whole seconds.
pub(crate) fn local_json(text: &str) -> Option<String> {
    let Sent { mut seconds, offset, .. } = of_text(text)?;
    if let Some(offset) = offset {
        seconds += zone_offset(seconds - offset, false) - offset;
    }
    write(seconds, "", 0, "0000-00-00 00:00:00")
}

/// Returns the offset of the declared zone at an instant, or at a local time.
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
fn zone_offset(time: i64, is_local: bool) -> i64 {
    let zone = doudou_db::__private::declared_zone();
    zone.map_or(0, |zone| if is_local { zone.offset_of_local(time) } else { zone.offset_at(time) })
        .into()
}

#[cfg(not(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite")))]
fn zone_offset(_: i64, _: bool) -> i64 {
    0
}

fn digits(text: &str) -> Option<&str> {
    ((1..=12).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit()))
        .then_some(text)
}

fn number(text: &str) -> Option<i64> {
    digits(text)?.parse().ok()
}

/// Reads `2026-01-31`, which may go on with `T` or a space, `10:00`, `:00`, `.5`, and `Z` or an offset.
fn of_text(text: &str) -> Option<Sent> {
    let (date, clock) = text.split_once(['T', ' ']).unwrap_or((text, "00:00"));
    // A `ZonedDateTime` may end with the name of its zone.
    let clock = clock
        .split_once('[')
        .filter(|parts| parts.0.contains(['Z', '+', '-']))
        .map_or(clock, |parts| parts.0);
    let (clock, offset) = clock.split_at(clock.find(['Z', '+', '-']).unwrap_or(clock.len()));
    let (clock, fraction) = clock.split_once('.').unwrap_or((clock, ""));
    let fields: Vec<_> = date.split('-').chain(clock.split(':')).take(7).collect();
    let is_whole = fields.len() == 6 && (fraction.is_empty() || digits(fraction).is_some());
    let is_valid = (is_whole || fields.len() == 5 && fraction.is_empty()) && date.len() == 10;
    let offset = match offset.replace(':', "").split_at_checked(1) {
        None => None,
        Some(("Z", "")) => Some(0),
        Some((sign @ ("+" | "-"), size)) if matches!(size.len(), 2 | 4) => {
            let size =
                number(&format!("{size:0<4}")).filter(|size| *size < 2400 && size % 100 < 60)?;
            Some((size / 100 * 3600 + size % 100 * 60) * if sign == "-" { -1 } else { 1 })
        }
        Some(_) => return None,
    };
    Some(Sent {
        fraction: fraction.to_owned(),
        offset,
        ..of_array(&fields, true).filter(|_| is_valid)?
    })
}

/// Reads `[year, month, day, hour, minute, second, nanosecond]`, which may end early.
fn of_array(fields: &[&str], has_date: bool) -> Option<Sent> {
    let mut all = [1970, 1, 1, 0, 0, 0, 0];
    let first = if has_date { 0 } else { 3 };
    let given = all
        .get_mut(first..first + fields.len())
        .filter(|_| matches!(first + fields.len(), 3 | 5..) && !fields.is_empty())?;
    for (own, field) in given.iter_mut().zip(fields) {
        *own = number(field)?;
    }
    let [year, month, day, hour, minute, second, nanos] = all;
    let days = days_of([year, month, day]);
    let is_valid = date_of(days) == [year, month, day]
        && hour < 24
        && minute < 60
        && second < 60
        && nanos < 1_000_000_000;
    let fraction = if nanos == 0 { String::new() } else { format!("{nanos:09}") };
    is_valid.then(|| Sent {
        seconds: days * DAY + hour * 3600 + minute * 60 + second,
        fraction,
        offset: None,
    })
}

/// Writes a local time as a JSON string.
fn write(local: i64, fraction: &str, offset: i64, layout: &str) -> Option<String> {
    // An offset can't have seconds, as that of a zone had before 1900.
    let local = local - if layout.ends_with('Z') { offset % 60 } else { 0 };
    let [year, month, day] =
        Some(date_of(local.div_euclid(DAY))).filter(|date| (0..=9999).contains(&date[0]))?;
    let [hour, minute, second] =
        [local.rem_euclid(DAY) / 3600, local.rem_euclid(3600) / 60, local.rem_euclid(60)];
    let mut text = String::from('"');
    if layout.contains('-') {
        text += &format!("{year:04}-{month:02}-{day:02}{}", layout.get(10..11).unwrap_or(""));
    }
    if layout.contains(':') {
        text += &format!("{hour:02}:{minute:02}:{second:02}");
        if !fraction.is_empty() || layout.ends_with(".0") {
            text += &format!(".{fraction:0<1}");
        }
    }
    if layout.ends_with('Z') {
        let sign = if offset < 0 { '-' } else { '+' };
        let minutes = offset.abs() / 60;
        text += &format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60);
    }
    Some(text + "\"")
}

/// Returns the days since 1970. This and [`date_of`] are Howard Hinnant's algorithms, whose years
/// begin in March, and whose eras have 400 years.
fn days_of([year, month, day]: [i64; 3]) -> i64 {
    let year = year - i64::from(month <= 2);
    let era = year.div_euclid(400);
    let year = year.rem_euclid(400);
    era * 146_097 + year * 365 + year / 4 - year / 100 + (153 * ((month + 9) % 12) + 2) / 5 + day
        - 719_469
}

fn date_of(days: i64) -> [i64; 3] {
    let era = (days + 719_468).div_euclid(146_097);
    let day = (days + 719_468).rem_euclid(146_097);
    let year = (day - day / 1460 + day / 36_524 - day / 146_096) / 365;
    let day = day - (365 * year + year / 4 - year / 100);
    let month = (5 * day + 2) / 153;
    [
        era * 400 + year + i64::from(month >= 10),
        (month + 2) % 12 + 1,
        day - (153 * month + 2) / 5 + 1,
    ]
}
