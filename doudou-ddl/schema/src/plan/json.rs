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
    #[serde(skip_serializing_if = "Option::is_none")]
    finder: Option<&'a str>,
}

impl Serialize for AtStake {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let entry = AtStakeEntry {
            query: &self.query,
            what: self.to_string(),
            rows: self.rows,
            finder: self.finder.as_deref(),
        };
        entry.serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{Edit, Object, Plan};

    #[test]
    fn the_json_of_a_plan_stays_the_same() {
        let stake = AtStake {
            rows: Some(2),
            example: Some("\"ab\"".to_owned()),
            ..AtStake::new("SELECT 2".to_owned(), "rows that change")
        };
        let change = Change {
            risk: Risk::LosesData,
            allow: Some(Allow::DataLoss),
            at_stake: Some(stake),
            invented: Some("0".to_owned()),
            hint: "; a hint".to_owned(),
            ..Change::new(Object::Column("a"), Edit::Add("int".to_owned()))
        };
        let statement = Statement {
            table: "t".to_owned(),
            sql: "ALTER".to_owned(),
            changes: vec![change],
            estimate: Some(Estimate { rows: 2, bytes: 9 }),
            ..Statement::default()
        };
        let plan = Plan { statements: vec![statement], kept: Vec::new() };
        let expected = concat!(
            r#"{"statements":[{"table":"t","sql":"ALTER","changes":[{"sign":"add","#,
            r#""object":"column `a`","reason":"int; existing rows get 0; a hint","#,
            r#""risk":"loses_data","allow":"data_loss","at_stake":{"query":"SELECT 2","#,
            r#""what":"rows that change, such as \"ab\"","rows":2}}],"alter":false,"#,
            r#""instant":false,"estimate":{"rows":2,"bytes":9}}],"kept":[]}"#,
        );
        assert_eq!(serde_json::to_string(&plan).unwrap(), expected);
    }
}
