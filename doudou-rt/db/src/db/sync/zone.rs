//! Compares the time zone of a service with the recorded ones.

use doudou_schema::Connection;
use doudou_schema::release::records::zones::{self, Caller, Comparison};

use super::{Sync, failed};
use crate::db::handle::Db;
use crate::driver::errors::warn_once;
use crate::error::{Error, Result};

impl Db {
    /// Fails if the service has stored its times in another zone, and logs any warnings.
    pub(super) async fn compare_zone(
        &self,
        connection: &mut Connection,
        sync: &Sync,
    ) -> Result<Comparison> {
        // A running instance must not record its zone again after `forget --zone`.
        if sync.heartbeat.is_some() {
            return Ok(Comparison::default());
        }
        let options = &self.0.shared.options;
        let caller = Caller {
            service: &sync.release.version().service,
            prefix: &options.prefix,
            tables: sync.release.tables(),
        };
        let comparison =
            zones::compare(connection, &options.target, caller).await.map_err(failed)?;
        if let Some(refusal) = comparison.refusal {
            return Err(Error::Config(refusal));
        }
        comparison.warnings.iter().for_each(warn_once);
        if let Some(note) = &comparison.note {
            doudou_text::log!(INFO, "{note}");
        }
        Ok(comparison)
    }
}
