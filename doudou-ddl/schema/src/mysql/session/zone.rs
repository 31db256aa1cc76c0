//! The time zone of the session. It is that of the ORM's sessions, so both compute the same values.

use doudou_connect::mysql::{zone, zone_mismatch};

use super::Connection;
use crate::lexer::{self, Syntax};
use crate::mysql::sql::string;
use crate::plan::Options;

impl Connection {
    fn declared_zone(&self) -> Option<&str> {
        self.session.clock.as_ref().map(|clock| &*clock.session)
    }

    /// Returns the statement that restores the zone of this session.
    pub(crate) fn restore_zone(&self) -> String {
        format!("SET time_zone = {}", string(self.declared_zone().unwrap_or("+00:00")))
    }

    /// Adds the zone of this session to the options of a plan.
    pub(crate) fn zoned(&self, options: &Options) -> Options {
        Options { declared_zone: self.declared_zone().map(str::to_owned), ..options.clone() }
    }

    /// Returns SQL whose readings of the clock give the time in the declared zone.
    pub(crate) fn with_clock(&self, sql: String) -> String {
        self.session.clock.as_ref().map(|clock| clock.correct(&sql).into_owned()).unwrap_or(sql)
    }

    /// Returns a message if SQL converts times in the zone of the session, and that is wrong.
    pub(crate) fn wrong_conversion(&self, sql: &str) -> Option<String> {
        let offset = self.session.clock.as_ref().filter(|clock| clock.is_wrong)?.offset();
        let name =
            zone::conversion(&lexer::with_comments(sql, Syntax::BACKTICKS).collect::<Vec<_>>())?;
        Some(format!(
            "`{name}` converts times in the server's time zone, not the declared one; write \
             `convert_tz(from_unixtime(…), @@time_zone, '{offset}')` or \
             `unix_timestamp(convert_tz(…, '{offset}', @@time_zone))`, with the zone's name if it \
             has summer time"
        ))
    }

    /// Whether the current time in stored SQL depends on the zone of the writing session. It doesn't
    /// if the clock is wrong: that is replaced by an offset, which is the same in every session.
    pub(crate) fn follows_writers_zone(&self) -> bool {
        self.session.clock.as_ref().is_some_and(|clock| !clock.is_wrong)
    }

    pub(crate) fn double_shift(&self, sql: &str) -> Option<String> {
        self.session.clock.as_ref()?.double_shift(sql)
    }

    pub(crate) fn is_in_utc(&self) -> bool {
        self.session.clock.as_ref().is_none_or(|clock| clock.offsets == ["+00:00"])
    }

    pub(crate) async fn zone_mismatch(
        &mut self,
        tables: Option<&[crate::declared::TableName]>,
    ) -> Option<doudou_connect::ZoneMismatch> {
        let clock = self.session.clock.as_ref();
        zone_mismatch(&mut self.batcher, clock, &self.session.usual_zone, &self.options, tables)
            .await
    }
}
