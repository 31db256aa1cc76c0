//! The time zone of the session. It is that of the ORM's sessions, so both compute the same values.

use doudou_connect::mysql::zone;

use super::Connection;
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

    pub(crate) fn with_clock(&self, sql: String) -> String {
        self.session.clock.as_ref().map(|clock| clock.correct(&sql).into_owned()).unwrap_or(sql)
    }

    pub(crate) async fn zone_doubt(&mut self) -> Option<String> {
        zone::doubt(&mut self.batcher, &self.target).await
    }
}
