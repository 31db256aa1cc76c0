//! The JSON of a plan. The manual documents it, so it doesn't follow the fields of the types.

use serde::{Serialize, Serializer};

use super::{Allow, AtStake, Change, Estimate, Risk, Sign, Statement};

#[derive(Serialize)]
struct StatementEntry<'a> {
    table: &'a str,
    sql: &'a str,
    changes: &'a [Change],
    alter: bool,
    instant: bool,
    estimate: Option<Estimate>,
}

impl Serialize for Statement {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let entry = StatementEntry {
            table: &self.table,
            sql: &self.sql,
            changes: &self.changes,
            alter: self.alter,
            instant: self.instant,
            estimate: self.estimate,
        };
        entry.serialize(serializer)
    }
}

#[derive(Serialize)]
struct ChangeEntry<'a> {
    sign: Sign,
    object: String,
    reason: String,
    risk: Risk,
    allow: Option<Allow>,
    at_stake: Option<&'a AtStake>,
}

impl Serialize for Change {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let entry = ChangeEntry {
            sign: self.sign(),
            object: self.object().to_string(),
            reason: self.reason(),
            risk: self.risk,
            allow: self.allow,
            at_stake: self.at_stake.as_ref(),
        };
        entry.serialize(serializer)
    }
}

#[derive(Serialize)]
struct AtStakeEntry<'a> {
    query: &'a str,
    what: String,
    rows: Option<u64>,
}

impl Serialize for AtStake {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let entry = AtStakeEntry { query: &self.query, what: self.to_string(), rows: self.rows };
        entry.serialize(serializer)
    }
}
