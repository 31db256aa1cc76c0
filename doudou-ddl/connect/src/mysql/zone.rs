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
    let columns: Vec<_> = coming_year().map(|time| offset_expression(time, zone)).collect();
    let sets = batcher.query(format!("SELECT {}", columns.join(", "))).await.complete(SETTING)?;
    let texts = sets.iter().flatten().flat_map(Row::texts);
    Ok(texts.map(|text| text.and_then(|text| text.parse().ok()).unwrap_or(0)).collect())
}

/// Returns the SQL for the offset of `zone` at a Unix time, in seconds.
fn offset_expression(time: i64, zone: &str) -> String {
    let time = format!("TIMESTAMPADD(SECOND, {time}, '1970-01-01 00:00:00')");
    format!("TIMESTAMPDIFF(SECOND, {time}, CONVERT_TZ({time}, '+00:00', {zone}))")
}

/// Sets the zone of a new session, which is UTC so far. Returns `None` if all stays in UTC.
///
/// # Errors
/// The server doesn't know the zone, or a query fails.
pub async fn apply(
    batcher: &mut Batcher,
    options: &ConnectOptions,
) -> Result<Option<Clock>, Error> {
    let Some(zone) = options.time_zone().cloned() else { return Ok(None) };
    let mut timestamps = zone.clone();
    let mut session = match &options.session_zone {
        None => global_zone(batcher).await?,
        Some(session_zone) if session_zone.is_utc() && zone.is_utc() => return Ok(None),
        Some(session_zone) => session_zone.to_string(),
    };
    let mut answer = batcher.query(set_zone_statement(&session)).await;

    // A server without time zone tables knows no names, but accepts the zone's offset.
    if let Some(session_zone) = &options.session_zone
        && answer.error.as_ref().and_then(error::code) == Some(UNKNOWN_ZONE)
    {
        let offset = session_zone.lasting_offset().ok_or_else(|| unknown(session_zone))?;
        if options.client_zone.is_none() {
            // The server then converts all `timestamp` values by this offset, also those from a
            // time when the zone had another one.
            timestamps = Zone(TimeZone::fixed(offset));
        }
        session = offset_text(offset.seconds());
        answer = batcher.query(set_zone_statement(&session)).await;
    }
    answer.complete(&format!("{SETTING} to {session}"))?;

    let session_offsets = offsets(batcher, "@@session.time_zone").await?;
    let declared_offsets = coming_year().map(|time| zone.offset_at(time));
    let is_wrong = !declared_offsets.eq(session_offsets.iter().copied());

    let mut offsets: Vec<_> = session_offsets.into_iter().map(offset_text).collect();
    offsets.sort();
    offsets.dedup();
    Ok(Some(Clock { zone, timestamps, session, offsets, is_wrong }))
}

/// Returns the statement that sets the session's zone. It has a literal even for the global zone,
/// because a proxy that repeats a setting in its pooled sessions accepts nothing else.
fn set_zone_statement(zone: &str) -> String {
    format!("SET time_zone = {}", string(zone))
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
        if !self.is_wrong {
            return None;
        }
        let expression = converted_clock(sql)?;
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
    for (at, token) in tokens.iter().enumerate() {
        let is_call = token.is("FROM_UNIXTIME UNIX_TIMESTAMP") && is_at(tokens, at + 1, "(");
        if !is_call {
            continue;
        }

        // Without an argument or with the session's own clock, the zone doesn't affect the result.
        let has_safe_argument = is_at(tokens, at + 2, ") NOW CURRENT_TIMESTAMP CONVERT_TZ");
        let is_in_convert_tz = at >= 2 && tokens[at - 2].is("CONVERT_TZ");
        if !has_safe_argument && !is_in_convert_tz {
            return Some(token.text);
        }
    }
    None
}

/// The names of the clock that need no brackets.
const CLOCK_KEYWORDS: &str = "CURRENT_TIMESTAMP LOCALTIMESTAMP LOCALTIME CURRENT_DATE CURRENT_TIME";
/// The names of the clock that may be those of columns or tables if no brackets follow.
const CLOCK_FUNCTIONS: &str = "NOW SYSDATE CURDATE CURTIME";

/// A call of the clock, such as `now(3)`.
struct Call<'a> {
    /// The indexes of its tokens.
    tokens: Range<usize>,
    /// `DATE` or `TIME` if the call gives only that part of the time. Otherwise it is empty.
    part: &'static str,
    /// The number of digits after the seconds, or an empty text.
    digits: &'a str,
}

/// Finds the calls of the clock that must give the time of the declared zone.
fn clock_calls<'a>(tokens: &[Token<'a>]) -> Vec<Call<'a>> {
    let mut calls = Vec::new();
    // The argument of `UNIX_TIMESTAMP(…)` is skipped, because that function expects the session's
    // own time, unless a `CONVERT_TZ` converts a local one. This is the depth of brackets within it.
    let mut depth = 0;
    for (at, token) in tokens.iter().enumerate() {
        let is_skipped = depth > 0
            || (follows(tokens, at, "UNIX_TIMESTAMP") && !is_at(tokens, at + 1, "CONVERT_TZ"));
        if is_skipped {
            if token.is("(") {
                depth += 1;
            } else if depth > 0 && token.is(")") {
                depth -= 1;
            }
        } else if let Some(call) = clock_call_at(tokens, at) {
            calls.push(call);
        }
    }
    calls
}

/// Returns the call of the clock that begins with the token at index `at`, if there is one.
fn clock_call_at<'a>(tokens: &[Token<'a>], at: usize) -> Option<Call<'a>> {
    let name = &tokens[at];
    // `shop.now()` and `@localtime` are the user's own names.
    if name.kind != Kind::Word || follows(tokens, at, ". @") {
        return None;
    }

    let opens = is_at(tokens, at + 1, "(");
    let has_digits = opens && is_at(tokens, at + 2, "0 1 2 3 4 5 6") && is_at(tokens, at + 3, ")");
    let has_empty_brackets = opens && is_at(tokens, at + 2, ")");
    let has_brackets = has_digits || has_empty_brackets;
    let is_clock = name.is(CLOCK_KEYWORDS) || (has_brackets && name.is(CLOCK_FUNCTIONS));
    if !is_clock {
        return None;
    }

    let (token_count, digits) = if has_digits {
        (4, tokens[at + 2].text)
    } else if has_empty_brackets {
        (3, "")
    } else {
        (1, "")
    };
    let part = if name.is("CURDATE CURRENT_DATE") {
        "DATE"
    } else if name.is("CURTIME CURRENT_TIME") {
        "TIME"
    } else {
        ""
    };
    Some(Call { tokens: at..at + token_count, part, digits })
}

/// Whether the token before index `at` is one of `words`.
fn follows(tokens: &[Token<'_>], at: usize, words: &str) -> bool {
    at > 0 && tokens[at - 1].is(words)
}

/// Replaces each of the [`clock_calls`] with the time in UTC plus `offset` seconds.
fn with_offset(sql: &str, offset: i32) -> Cow<'_, str> {
    let tokens: Vec<_> = lexer::code(sql, Syntax::BACKTICKS).collect();
    let calls = clock_calls(&tokens);
    if calls.is_empty() {
        return sql.into();
    }

    let mut corrected = String::new();
    // The number of bytes of `sql` that have been copied or replaced.
    let mut done = 0;
    for Call { tokens: call, part, digits } in calls {
        corrected += &sql[done..tokens[call.start].start];
        corrected += &format!("{part}(UTC_TIMESTAMP({digits}) + INTERVAL {offset} SECOND)");
        done = tokens[call.end - 1].range().end;
    }
    corrected += &sql[done..];
    corrected.into()
}

/// Returns the first `CONVERT_TZ(…)` that contains one of the [`clock_calls`].
fn converted_clock(sql: &str) -> Option<&str> {
    let tokens: Vec<_> = lexer::code(sql, Syntax::BACKTICKS).collect();
    let calls = clock_calls(&tokens);
    for (start, token) in tokens.iter().enumerate() {
        if !token.is("CONVERT_TZ") {
            continue;
        }
        let Some(end) = end_of_brackets(&tokens, start + 1) else { continue };

        let next_call = calls.get(calls.partition_point(|call| call.tokens.start < start));
        if next_call.is_some_and(|call| call.tokens.start < end) {
            return Some(&sql[token.start..tokens[end].range().end]);
        }
    }
    None
}

/// Returns the index of the `)` that closes the `(` at index `open`, or `open` itself if that token
/// is no `(`. Returns `None` if the tokens end first.
fn end_of_brackets(tokens: &[Token<'_>], open: usize) -> Option<usize> {
    let mut depth = 0;
    for (at, token) in tokens.iter().enumerate().skip(open) {
        if token.is("(") {
            depth += 1;
        } else if token.is(")") {
            depth -= 1;
        }
        if depth <= 0 {
            return Some(at);
        }
    }
    None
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
