//! Reads where Citus keeps each table.

use std::collections::BTreeMap;

use crate::declared::names::{STEPS, is_ours};
use crate::postgres::model::{Name, Placement};
use crate::postgres::session::{Fault, Row, Session};

const TABLES: &str = "
    SELECT nspname, relname, repmodel, colocationid, relrowsecurity,
      column_to_column_name(logicalrelid, partkey) AS shard_column
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    LEFT JOIN pg_dist_partition ON logicalrelid = c.oid WHERE relkind IN ('r', 'p')";

impl Placement {
    /// Reads a row of [`TABLES`]. A table that Citus doesn't know has no replication model, a
    /// reference table has `t`, and a local one has no colocation group.
    fn of(row: &Row) -> Self {
        match (row.optional("repmodel"), row.text("colocationid")) {
            (None, _) => Self::Plain,
            (Some("t"), _) => Self::Reference,
            (_, "0") => Self::Local,
            _ => Self::Sharded(row.text("shard_column").to_owned()),
        }
    }

    pub(crate) fn is_on_workers(&self) -> bool {
        matches!(self, Self::Reference | Self::Sharded(_))
    }
}

/// The tables of a database that has Citus. It is empty for any other database.
#[derive(Debug, Default)]
pub(crate) struct Cluster {
    pub(crate) tables: BTreeMap<Name, Placement>,
    /// The colocation group of each table.
    pub(crate) groups: BTreeMap<Name, u32>,
    /// The tables with row-level security.
    pub(crate) secured: Vec<Name>,
    /// Whether the plan places the tables, as `distribute-tenants` asks.
    pub(crate) is_managed: bool,
}

impl Cluster {
    pub(crate) async fn read(session: &mut Session) -> Result<Self, Fault> {
        let mut cluster = Self::default();
        if session.is_citus {
            for row in session.query(TABLES).await? {
                let name = Name::new(row.text("nspname"), row.text("relname"));
                cluster.groups.insert(name.clone(), row.number("colocationid"));
                if row.flag("relrowsecurity") {
                    cluster.secured.push(name.clone());
                }
                cluster.tables.insert(name, Placement::of(&row));
            }
        }
        Ok(cluster)
    }

    pub(crate) fn placement(&self, name: &Name) -> &Placement {
        self.tables.get(name).unwrap_or(&Placement::Plain)
    }

    /// Returns doudou's own tables that must commit with a program's rows, and aren't in the
    /// metadata. The versions and the history are written in transactions of their own.
    pub(crate) fn unregistered(&self, home: &str, prefix: &str) -> Vec<&Name> {
        let is_own = |name: &str| name.starts_with("doudou_") && is_ours(&format!("_{name}"));
        let plain = self.tables.iter().filter(|(name, placement)| {
            **placement == Placement::Plain
                && name.namespace == home
                && (name.name == STEPS || name.name.strip_prefix(prefix).is_some_and(is_own))
        });
        plain.map(|(name, _)| name).collect()
    }
}
