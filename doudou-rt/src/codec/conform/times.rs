//! Rewrites the times that Jackson reads to the spellings of chrono and time.
//!
//! A time without an offset is in the zone that the service's database declares, or else in UTC.

use std::time::UNIX_EPOCH;

use super::tokens::Tokens;

/// The layout of chrono's `DateTime`.
pub(crate) const WITH_OFFSET: &str = "0000-00-00T00:00:00Z";
/// The layout of chrono's `NaiveDateTime`.
pub(crate) const WITHOUT_OFFSET: &str = "0000-00-00T00:00:00";

/// The seconds of a day.
const DAY: i64 = 86_400;
/// The characters with which an offset may begin.
const OFFSET_STARTS: [char; 3] = ['Z', '+', '-'];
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

#[derive(Clone, Copy, PartialEq)]
struct Date {
    year: i64,
    month: i64,
    day: i64,
}

/// The clock on which a number of seconds since 1970 is counted.
#[derive(Clone, Copy)]
enum Clock {
    Utc,
    /// The clock of the declared zone.
    Local,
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
    let raw = tokens.raw(at);
    let text = tokens.text(at).unwrap_or_else(|| raw.into());
    let text = str::from_utf8(&text).ok()?.trim_ascii();

    let sent = if raw[0] == b'[' {
        // An eighth item is enough to refuse the array.
        let fields = tokens.children(at).take(8).map(|at| str::from_utf8(tokens.raw(at)).ok());
        of_array(&fields.collect::<Option<Vec<_>>>()?, has_date)?
    } else if !has_date {
        of_text(&format!("1970-01-01T{text}")).filter(|sent| sent.offset.is_none())?
    } else if let Ok(number) = text.parse::<i64>() {
        let is_quoted = raw[0] == b'"';
        if has_unclear_unit(number, is_quoted, layout) {
            return Some(Err(UNCLEAR));
        }
        let fraction = format!("{:03}", number.rem_euclid(1000));
        Sent { seconds: number.div_euclid(1000), fraction, offset: Some(0) }
    } else if let Ok(time) = httpdate::parse_http_date(text) {
        let seconds = time.duration_since(UNIX_EPOCH).ok()?.as_secs().cast_signed();
        Sent { seconds, offset: Some(0), ..Sent::default() }
    } else if let Some((whole, fraction)) = text.split_once('.')
        && !text.contains('-')
    {
        // A number with a fraction counts seconds.
        Sent { seconds: number(whole)?, fraction: digits(fraction)?.into(), offset: Some(0) }
    } else {
        of_text(text)?
    };

    // A time that chrono reads stays as it is. Another spelling could select another variant of an
    // untagged enum.
    if has_offset && sent.offset.is_some() && is_complete(text) {
        return None;
    }

    // The sent offset is kept if the layout has one, except that of a number or an HTTP date. All
    // other times are written in the declared zone.
    let is_timestamp = !text.contains('-') || text.starts_with('-');
    let (local, offset) = match sent.offset {
        None => (sent.seconds, zone_offset(sent.seconds, Clock::Local)),
        Some(offset) if has_offset && !is_timestamp => (sent.seconds, offset),
        Some(offset) => {
            let utc = sent.seconds - offset;
            let declared_offset = zone_offset(utc, Clock::Utc);
            (utc + declared_offset, declared_offset)
        }
    };
    let written = write(local, &sent.fraction, offset, layout)?;
    if written.as_bytes() == raw { None } else { Some(Ok(written)) }
}

/// Whether an integer may mean something else than milliseconds since 1970. Java writes a `Date` in
/// milliseconds, an `Instant` in seconds and a `LocalDate` in days.
fn has_unclear_unit(number: i64, is_quoted: bool, layout: &str) -> bool {
    let may_be_days = !layout.contains(':') && (1..1_000_000).contains(&number.unsigned_abs());
    let may_be_seconds = (1_000_000_000..10_000_000_000).contains(&number);
    // A text may also be a year, or a date such as `20260131`.
    let may_be_date = is_quoted && (1..1_000_000_000).contains(&number);
    may_be_days || may_be_seconds || may_be_date
}

/// Whether a time with an offset has seconds, and ends neither with an offset without minutes, such
/// as `+02`, nor with the name of a zone.
fn is_complete(text: &str) -> bool {
    const MINUTES_END: usize = "2026-01-31T10:00".len();
    let has_seconds = text.get(MINUTES_END..=MINUTES_END) == Some(":");
    has_seconds && !matches!(text.as_bytes(), [.., b'+' | b'-', _, _] | [.., b']'])
}

/// Like [`respelled`], for the JSON of one value.
pub(crate) fn respelled_json(json: &str, layout: &str) -> Option<Result<String, &'static str>> {
    respelled(&Tokens::scan(json.as_bytes())?, 0, layout)
}

/// Returns the milliseconds since 1970 of a time as chrono writes it.
pub(crate) fn to_millis(text: &str) -> Option<i64> {
    let Sent { seconds, fraction, offset } = of_text(text)?;
    let offset = offset.unwrap_or_else(|| zone_offset(seconds, Clock::Local));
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
        seconds += zone_offset(seconds - offset, Clock::Utc) - offset;
    }
    write(seconds, "", 0, "0000-00-00 00:00:00")
}

/// Returns the offset of the declared zone at an instant, or at a local time.
#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
fn zone_offset(seconds: i64, clock: Clock) -> i64 {
    let Some(zone) = doudou_db::__private::declared_zone() else { return 0 };
    match clock {
        Clock::Utc => zone.offset_at(seconds).into(),
        Clock::Local => zone.offset_of_local(seconds).into(),
    }
}

#[cfg(not(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite")))]
fn zone_offset(_: i64, _: Clock) -> i64 {
    0
}

/// Returns the text if it consists of 1 to 12 digits.
fn digits(text: &str) -> Option<&str> {
    let is_valid = (1..=12).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
    if is_valid { Some(text) } else { None }
}

fn number(text: &str) -> Option<i64> {
    digits(text)?.parse().ok()
}

/// Reads `2026-01-31`, which may go on with `T` or a space, `10:00`, `:00`, `.5`, and `Z` or an offset.
fn of_text(text: &str) -> Option<Sent> {
    let (date, clock) = text.split_once(['T', ' ']).unwrap_or((text, "00:00"));
    // A `ZonedDateTime` may end with the name of its zone.
    let clock = match clock.split_once('[') {
        Some((before_zone, _)) if before_zone.contains(OFFSET_STARTS) => before_zone,
        _ => clock,
    };
    let (clock, offset) = clock.split_at(clock.find(OFFSET_STARTS).unwrap_or(clock.len()));
    let (clock, fraction) = clock.split_once('.').unwrap_or((clock, ""));

    // A seventh field is enough to refuse the text.
    let fields: Vec<_> = date.split('-').chain(clock.split(':')).take(7).collect();
    let is_valid = match fields.len() {
        // Only seconds may have a fraction.
        5 => fraction.is_empty(),
        6 => fraction.is_empty() || digits(fraction).is_some(),
        _ => false,
    };
    if !is_valid || date.len() != "2026-01-31".len() {
        return None;
    }

    let offset = if offset.is_empty() { None } else { Some(offset_seconds(offset)?) };
    let seconds = of_array(&fields, true)?.seconds;
    Some(Sent { seconds, fraction: fraction.to_owned(), offset })
}

/// Reads `Z`, `+02`, `+0200` or `+02:00` as the seconds by which a clock is ahead of UTC.
fn offset_seconds(text: &str) -> Option<i64> {
    let text = text.replace(':', "");
    if text == "Z" {
        return Some(0);
    }
    let (sign, size) = text.split_at_checked(1)?;
    if !matches!(sign, "+" | "-") || !matches!(size.len(), 2 | 4) {
        return None;
    }

    let hours_and_minutes = number(&format!("{size:0<4}"))?;
    let hours = hours_and_minutes / 100;
    let minutes = hours_and_minutes % 100;
    if hours >= 24 || minutes >= 60 {
        return None;
    }
    let seconds = hours * 3600 + minutes * 60;
    Some(if sign == "-" { -seconds } else { seconds })
}

/// Reads `[year, month, day, hour, minute, second, nanosecond]`, which may end after the day, the
/// minute or the second. Without `has_date`, it starts with the hour.
fn of_array(fields: &[&str], has_date: bool) -> Option<Sent> {
    let start = if has_date { 0 } else { 3 };
    let end = start + fields.len();
    if fields.is_empty() || !matches!(end, 3 | 5..=7) {
        return None;
    }
    let mut values = [1970, 1, 1, 0, 0, 0, 0];
    for (value, field) in values[start..end].iter_mut().zip(fields) {
        *value = number(field)?;
    }

    let [year, month, day, hour, minute, second, nanos] = values;
    let date = Date { year, month, day };
    let days = days_of(date);
    // A date that doesn't exist, such as 30 February, comes back as another one.
    let is_valid =
        date_of(days) == date && hour < 24 && minute < 60 && second < 60 && nanos < 1_000_000_000;
    if !is_valid {
        return None;
    }

    let seconds = days * DAY + hour * 3600 + minute * 60 + second;
    let fraction = if nanos == 0 { String::new() } else { format!("{nanos:09}") };
    Some(Sent { seconds, fraction, offset: None })
}

/// Writes a local time as a JSON string. Returns `None` unless its year is from 0 to 9999.
fn write(local: i64, fraction: &str, offset: i64, layout: &str) -> Option<String> {
    let has_offset = layout.ends_with('Z');
    // Before 1900, the offset of a zone had seconds. They can't be written, so the time moves
    // instead.
    let local = if has_offset { local - offset % 60 } else { local };
    let Date { year, month, day } = date_of(local.div_euclid(DAY));
    if !(0..=9999).contains(&year) {
        return None;
    }
    let hour = local.rem_euclid(DAY) / 3600;
    let minute = local.rem_euclid(3600) / 60;
    let second = local.rem_euclid(60);

    let mut text = String::from('"');
    if layout.contains('-') {
        let separator = layout.get(10..11).unwrap_or("");
        text += &format!("{year:04}-{month:02}-{day:02}{separator}");
    }
    if layout.contains(':') {
        text += &format!("{hour:02}:{minute:02}:{second:02}");
        if !fraction.is_empty() || layout.ends_with(".0") {
            text += &format!(".{fraction:0<1}");
        }
    }
    if has_offset {
        let sign = if offset < 0 { '-' } else { '+' };
        let minutes = offset.abs() / 60;
        text += &format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60);
    }
    Some(text + "\"")
}

/// Returns the days since 1970. This and [`date_of`] are Howard Hinnant's algorithms, whose years
/// begin in March, and whose eras have 400 years.
fn days_of(Date { year, month, day }: Date) -> i64 {
    let year = year - i64::from(month <= 2);
    let era = year.div_euclid(400);
    let year_of_era = year.rem_euclid(400);
    let months_since_march = (month + 9) % 12;
    let day_of_year = (153 * months_since_march + 2) / 5 + day - 1;
    let day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
    era * 146_097 + day_of_era - 719_468
}

/// Returns the date for a number of days since 1970.
fn date_of(days: i64) -> Date {
    let era = (days + 719_468).div_euclid(146_097);
    let day_of_era = (days + 719_468).rem_euclid(146_097);
    let year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let months_since_march = (5 * day_of_year + 2) / 153;
    Date {
        year: era * 400 + year_of_era + i64::from(months_since_march >= 10),
        month: (months_since_march + 2) % 12 + 1,
        day: day_of_year - (153 * months_since_march + 2) / 5 + 1,
    }
}
