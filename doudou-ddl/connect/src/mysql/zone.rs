//! Gives a session the declared time zone.
//!
//! The drivers of Go and Java write local times, but leave the session in the server's zone. If that
//! is another one, their `timestamp` columns hold shifted instants, which only a session in the
//! server's zone reads right. So `loc` leaves the session there too. The server's clock is then
//! wrong for all columns, and [`Clock::correct`] replaces it.

use std::borrow::Cow;
use std::ops::Range;

use doudou_model::lexer::{self, Kind, Syntax, Token, is_at};
use doudou_model::mysql::sql::string;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use super::ConnectOptions;
use super::batch::{Batcher, Row};
use super::error;
use crate::Error;
use crate::zone::{Zone, coming_year, offset_text};

/// The times of a session that isn't in UTC alone.
#[derive(Debug, Clone)]
pub struct Clock {
    zone: Zone,
    /// The zone of `timestamp` columns. It lacks the history of `zone` if the server does.
    timestamps: Zone,
    /// The session's `time_zone`.
    pub session: String,
    /// The offsets of that zone in the coming year, for a comparison with other servers.
    pub offsets: Vec<String>,
    /// Whether the server's `now()` is another time than that of the declared zone.
    pub is_wrong: bool,
}

const SETTING: &str = "setting the time zone";

/// Returns the offsets of a zone in the coming year. `zone` is SQL.
pub(super) async fn offsets(batcher: &mut Batcher, zone: &str) -> Result<Vec<i32>, Error> {
    let offset = |time| {
        let time = format!("TIMESTAMPADD(SECOND, {time}, '1970-01-01 00:00:00')");
        format!("TIMESTAMPDIFF(SECOND, {time}, CONVERT_TZ({time}, '+00:00', {zone}))")
    };
    let query = format!("SELECT {}", coming_year().map(offset).collect::<Vec<_>>().join(", "));
    let rows = batcher.query(query).await.complete(SETTING)?;
    let texts = rows.iter().flatten().flat_map(Row::texts);
    Ok(texts.map(|text| text.and_then(|text| text.parse().ok()).unwrap_or(0)).collect())
}

/// Sets the zone of a new session, which is UTC so far.
///
/// # Errors
/// The server doesn't know the zone, or a query fails.
pub async fn apply(
    batcher: &mut Batcher,
    options: &ConnectOptions,
) -> Result<Option<Clock>, Error> {
    let Some(zone) = options.time_zone().cloned() else { return Ok(None) };
    let mut timestamps = zone.clone();
    // A proxy that repeats a setting in its pooled sessions accepts only a literal.
    let set = |value: &str| format!("SET time_zone = {}", string(value));
    let mut session = match &options.session_zone {
        None => global_zone(batcher).await?,
        Some(own) if own.is_utc() && zone.is_utc() => return Ok(None),
        Some(own) => own.to_string(),
    };
    let mut answer = batcher.query(set(&session)).await;
    if let Some(own) = &options.session_zone
        && answer.error.as_ref().and_then(error::code) == Some(UNKNOWN_ZONE)
    {
        let offset = own.lasting_offset().ok_or_else(|| unknown(own))?;
        if options.client_zone.is_none() {
            timestamps = Zone(TimeZone::fixed(offset));
        }
        session = offset_text(offset.seconds());
        answer = batcher.query(set(&session)).await;
    }
    answer.complete(&format!("{SETTING} to {session}"))?;
    let found = offsets(batcher, "@@session.time_zone").await?;
    let is_wrong = !coming_year().map(|time| zone.offset_at(time)).eq(found.iter().copied());
    let mut offsets: Vec<_> = found.into_iter().map(offset_text).collect();
    offsets.sort();
    offsets.dedup();
    Ok(Some(Clock { zone, timestamps, session, offsets, is_wrong }))
}

async fn global_zone(batcher: &mut Batcher) -> Result<String, Error> {
    let sets = batcher.query("SELECT @@global.time_zone".to_owned()).await.complete(SETTING)?;
    Ok(sets.iter().flatten().map(|row| row.text(0)).collect())
}

/// The server's error for a zone that its tables lack.
const UNKNOWN_ZONE: u16 = 1298;

fn unknown(zone: &Zone) -> Error {
    Error::Options(format!(
        "the server doesn't know the time zone {zone}, and no offset can stand for a zone with \
         summer time; load the server's time zone tables with `mysql_tzinfo_to_sql`, or write \
         `loc={zone}` in the URL, which needs none"
    ))
}

impl Clock {
    /// Returns the zone in which the session sends and receives a `timestamp`, or any other time.
    pub fn zone_of(&self, is_timestamp: bool) -> &Zone {
        if is_timestamp { &self.timestamps } else { &self.zone }
    }

    /// Returns the present offset of the zone, as `+08:00`.
    pub fn offset(&self) -> String {
        offset_text(self.zone.offset_at(Timestamp::now().as_second()))
    }

    /// Replaces `now()` and its relatives in a query or a write, if they would give a wrong time.
    pub fn correct<'a>(&self, sql: &'a str) -> Cow<'a, str> {
        if self.is_wrong {
            with_offset(sql, self.zone.offset_at(Timestamp::now().as_second()))
        } else {
            sql.into()
        }
    }

    /// Describes a `CONVERT_TZ` in which [`correct`](Self::correct) replaces the clock.
    pub fn double_shift(&self, sql: &str) -> Option<String> {
        let expression = converted_clock(sql).filter(|_| self.is_wrong)?;
        Some(format!(
            "`{expression:.200}` may shift its time twice, because the server's clock is replaced \
             by that of {}; write `now()` alone for that time, or convert `utc_timestamp()`",
            self.zone
        ))
    }
}

/// Returns the first function that converts between a Unix time and the zone of the session, unless
/// a `CONVERT_TZ` corrects its time.
pub fn conversion<'a>(tokens: &[Token<'a>]) -> Option<&'a str> {
    let is = |at, words| is_at(tokens, at, words);
    let converts = |at: &usize| {
        is(*at, "FROM_UNIXTIME UNIX_TIMESTAMP")
            && is(at + 1, "(")
            && !is(at + 2, ") NOW CURRENT_TIMESTAMP CONVERT_TZ")
            && !at.checked_sub(2).is_some_and(|outer| is(outer, "CONVERT_TZ"))
    };
    (0..tokens.len()).find(converts).map(|at| tokens[at].text)
}

/// A call of the clock, such as `now(3)`.
struct Call<'a> {
    /// The indexes of its tokens.
    tokens: Range<usize>,
    /// The function that takes its part of the time, if it has only a part.
    part: &'static str,
    digits: &'a str,
}

/// Finds the calls of the clock that must give the time of the declared zone.
fn clock_calls<'a>(tokens: &[Token<'a>]) -> Vec<Call<'a>> {
    const KEYWORDS: &str = "CURRENT_TIMESTAMP LOCALTIMESTAMP LOCALTIME CURRENT_DATE CURRENT_TIME";
    let mut calls = Vec::new();
    // The depth of brackets within `UNIX_TIMESTAMP(…)`, which expects the session's own time,
    // unless it converts a local one.
    let mut depth = 0;
    for (at, token) in tokens.iter().enumerate() {
        let is = |ahead: usize, words| is_at(tokens, at + ahead, words);
        let follows = |words| at > 0 && tokens[at - 1].is(words);
        if depth > 0 || follows("UNIX_TIMESTAMP") && !is(1, "CONVERT_TZ") {
            depth += i32::from(is(0, "(")) - i32::from(depth > 0 && is(0, ")"));
            continue;
        }
        let has_digits = is(1, "(") && is(2, "0 1 2 3 4 5 6") && is(3, ")");
        let length = if has_digits { 3 } else { 2 * usize::from(is(1, "(") && is(2, ")")) };
        let is_clock = token.kind == Kind::Word
            && (is(0, KEYWORDS) || length > 0 && is(0, "NOW SYSDATE CURDATE CURTIME"));
        if !is_clock || follows(". @") {
            continue;
        }
        let part = [("DATE", "CURDATE CURRENT_DATE"), ("TIME", "CURTIME CURRENT_TIME")];
        let part = part.into_iter().find(|part| is(0, part.1)).map_or("", |part| part.0);
        let digits = if has_digits { tokens[at + 2].text } else { "" };
        calls.push(Call { tokens: at..at + length + 1, part, digits });
    }
    calls
}

fn with_offset(sql: &str, offset: i32) -> Cow<'_, str> {
    let tokens: Vec<_> = lexer::code(sql, Syntax::BACKTICKS).collect();
    let mut corrected = String::new();
    let mut end = 0;
    for Call { tokens: call, part, digits } in clock_calls(&tokens) {
        corrected += &sql[end..tokens[call.start].start];
        corrected += &format!("{part}(UTC_TIMESTAMP({digits}) + INTERVAL {offset} SECOND)");
        end = tokens[call.end - 1].range().end;
    }
    if end == 0 { sql.into() } else { (corrected + &sql[end..]).into() }
}

/// Returns the first `CONVERT_TZ(…)` that has such a call.
fn converted_clock(sql: &str) -> Option<&str> {
    let tokens: Vec<_> = lexer::code(sql, Syntax::BACKTICKS).collect();
    let calls = clock_calls(&tokens);
    let mut starts = (0..tokens.len()).filter(|at| tokens[*at].is("CONVERT_TZ"));
    starts.find_map(|start| {
        let mut depth = 0;
        let end = (start + 1..tokens.len()).find(|at| {
            depth += i32::from(tokens[*at].is("(")) - i32::from(tokens[*at].is(")"));
            depth <= 0
        })?;
        let next = calls.get(calls.partition_point(|call| call.tokens.start < start))?;
        (next.tokens.start < end).then(|| &sql[tokens[start].start..tokens[end].range().end])
    })
}

#[cfg(test)]
mod tests {
    use super::{converted_clock, with_offset};

    #[test]
    fn a_conversion_of_the_clock_is_found() {
        let shifted = "CONVERT_TZ(date(now()) - INTERVAL 1 DAY, @@time_zone, '+08:00')";
        let kept = "SELECT convert_tz(at, '+00:00', '+08:00'), now(), convert_tz, \
                    convert_tz(utc_timestamp(), '+00:00', '+08:00'), 'convert_tz(now())'";
        assert_eq!(converted_clock(kept), None);
        assert_eq!(converted_clock(&format!("{kept}, {shifted}, 1")), Some(shifted));
    }

    #[test]
    fn only_calls_of_the_clock_are_corrected() {
        let now = |digits| format!("(UTC_TIMESTAMP({digits}) + INTERVAL -60 SECOND)");
        assert_eq!(
            with_offset(
                "SELECT now (3), CURRENT_TIMESTAMP, unix_timestamp((now())), curdate()",
                -60
            ),
            format!("SELECT {}, {}, unix_timestamp((now())), DATE{}", now("3"), now(""), now(""))
        );
        let converted = "unix_timestamp(convert_tz(now(), '-00:01', @@time_zone))";
        assert_eq!(with_offset(converted, -60), converted.replace("now()", &now("")));
        let kept = "INSERT INTO now (now) SELECT 'now()', `localtime`, t.current_date, @localtime, \
                    shop.now(), utc_timestamp(3) /* now() */";
        assert_eq!(with_offset(kept, 60), kept);
    }
}
