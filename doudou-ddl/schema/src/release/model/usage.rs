//! The stored format in which a version's record lists the tables and columns that it uses.
//!
//! Older and newer releases of doudou read each other's records, so fields may only be added, and
//! must have a default. SQL in a record is never executed.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::meaning;
use super::rule::Rule;
use super::rule_text::RuleText;
use crate::capacity::Capacity;
use crate::declared::names::same_name;
use crate::declared::{Column, DefaultValue, Table, TableName, Type};
use crate::storage::Storage as _;
use crate::{Kind, is_required};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TableUse {
    /// The table's name, including its namespace.
    pub(crate) name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) renamed_from: Option<String>,
    /// The table's names before `renamed_from`. They are needed because a database may have skipped
    /// the later renames.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) earlier_names: Vec<String>,
    pub(crate) columns: Vec<ColumnUse>,
    /// The table's indexes and constraints.
    pub(crate) rules: Vec<RuleText>,
    /// A hash of the defaults, comments and similar details. Other versions only need to see
    /// whether these differ.
    pub(crate) details: u32,
    /// The properties that affect statements, from [`meaning::all`]. `None` in records written
    /// before doudou stored them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) meanings: Option<BTreeMap<String, String>>,
    /// The `fill` expression of each column that has one, by column name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) fills: BTreeMap<String, String>,
    /// The columns, indexes, constraints and options that have never matched this version's struct
    /// since it first started. `None` until the version's first sync has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unsettled: Option<BTreeSet<String>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ColumnUse {
    pub(crate) name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) renamed_from: Option<String>,
    pub(crate) holds: Capacity,
    pub(crate) inserts: Inserts,
    pub(crate) is_nullable: bool,
    /// Whether the column's type has a [`zero`] value (`false`, 0, an empty string or the first
    /// enum label). If so, this version is assumed to be able to read rows with that value.
    pub(crate) reads_zero: bool,
}

/// The treatment of a column by a version's `INSERT` statements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Inserts {
    /// Inserts give the column a value or leave it `NULL`. They don't rely on a default.
    Set,
    /// Inserts may omit the column, and rely on its default or auto-increment value.
    MayOmit,
    /// Inserts never set the column, because it is a generated column.
    Never,
}

impl Inserts {
    pub(crate) fn of(column: &Column) -> Self {
        if column.generated.is_some() {
            Self::Never
        } else if is_required(&Column { nullable: false, ..column.clone() }) {
            Self::Set
        } else {
            Self::MayOmit
        }
    }
}

impl ColumnUse {
    fn of(kind: Kind, table: &Table, column: &Column) -> Self {
        let holds = kind.capacity(table, column);
        Self {
            name: column.name.clone(),
            renamed_from: column.renamed_from.clone(),
            reads_zero: zero(column, &holds).is_some(),
            holds,
            inserts: Inserts::of(column),
            is_nullable: column.nullable,
        }
    }
}

/// Returns the hash for [`TableUse::details`]. It is part of a version's id, so its inputs and their
/// order must never change.
fn hash_details(table: &Table) -> u32 {
    let mut texts: Vec<&str> = Vec::new();
    for column in &table.columns {
        let generated = column.generated.as_ref().map(|generated| generated.expression.as_str());
        let default = match &column.default {
            Some(DefaultValue::Sql(text) | DefaultValue::Number(text)) => text.as_str(),
            Some(DefaultValue::Bool(true)) => "true",
            Some(DefaultValue::Bool(false)) | None => "",
        };
        texts.extend([
            generated.unwrap_or_default(),
            column.fill.as_deref().unwrap_or_default(),
            column.on_update.as_deref().unwrap_or_default(),
            column.collation.as_deref().unwrap_or_default(),
            default,
            column.comment.as_str(),
        ]);
    }
    texts.push(&table.comment);
    crate::declared::names::hash(texts)
}

impl TableUse {
    pub(crate) fn of(kind: Kind, table: &Table) -> Self {
        Self {
            name: table.full_name().to_string(),
            renamed_from: former_name(table).map(|name| name.to_string()),
            earlier_names: former_names(table).skip(1).collect(),
            columns: table
                .columns
                .iter()
                .map(|column| ColumnUse::of(kind, table, column))
                .collect(),
            rules: Rule::all(table).map(Rule::text).collect(),
            details: hash_details(table),
            meanings: Some(meaning::all(table)),
            unsettled: None,
            fills: table
                .columns
                .iter()
                .filter_map(|column| Some((column.name.clone(), column.fill.clone()?)))
                .collect(),
        }
    }

    /// Returns the part of this record that is hashed into the version's id.
    ///
    /// Properties that `details` already covers are left out, so that unchanged structs keep the id
    /// under which they were recorded earlier.
    pub(crate) fn identity(&self) -> Self {
        let mut meanings = self.meanings.clone().unwrap_or_default();
        meanings.retain(|key, _| self.rules.iter().any(|rule| rule.as_str() == key));
        Self {
            meanings: (!meanings.is_empty()).then_some(meanings),
            fills: BTreeMap::new(),
            ..self.form()
        }
    }

    /// Returns a copy without `earlier_names` and `unsettled`, for comparing declarations. Older
    /// records lack these fields.
    pub(crate) fn form(&self) -> Self {
        Self { earlier_names: Vec::new(), unsettled: None, ..self.clone() }
    }

    /// Gives the parent of each foreign key the name that `spelling` returns for it, if any.
    pub(crate) fn respell_parents<'a>(&mut self, spelling: impl Fn(&str) -> Option<&'a TableName>) {
        for rule in &mut self.rules {
            let Some(parent) = rule.parent().and_then(&spelling) else { continue };
            let respelled = rule.with_parent(&parent.to_string());
            if let Some(meanings) = &mut self.meanings
                && let Some(meaning) = meanings.remove(rule.as_str())
            {
                meanings.insert(respelled.to_string(), meaning);
            }
            *rule = respelled;
        }
    }

    /// Whether the record has the value `text` for the property `key`. It is always false for an
    /// old record that stores no properties.
    pub(crate) fn means(&self, key: &str, text: &str) -> bool {
        self.meanings
            .as_ref()
            .is_some_and(|meanings| meanings.get(key).map_or("", String::as_str) == text)
    }

    pub(crate) fn column(&self, name: &str) -> Option<&ColumnUse> {
        if let Some(column) = self.columns.iter().find(|column| column.name == name) {
            return Some(column);
        }

        // Letter case is ignored, unless the version has renamed the column from this very spelling.
        self.columns.iter().find(|column| {
            same_name(&column.name, name) && column.renamed_from.as_deref() != Some(name)
        })
    }
}

/// Returns the table's previous name from `rename_from`, with its namespace.
pub(crate) fn former_name(table: &Table) -> Option<TableName> {
    Some(TableName { namespace: table.namespace.clone(), name: table.renamed_from.clone()? })
}

/// Returns all names in a table's `rename_from`, with their namespace.
pub(crate) fn former_names(table: &Table) -> impl Iterator<Item = String> {
    let names = table.renamed_from.iter().chain(&table.earlier_names);
    names.map(|name| TableName { name: name.clone(), ..table.full_name() }.to_string())
}

/// Returns a copy of a table without its migration attributes: `rename_from`, `fill` and `down`.
pub(crate) fn without_history(table: &Table) -> Table {
    let mut table = Table { renamed_from: None, earlier_names: Vec::new(), ..table.clone() };
    for column in &mut table.columns {
        column.renamed_from = None;
        column.earlier_names.clear();
        column.fill = None;
        column.down.clear();
    }
    table
}

/// Returns the zero value of a column's type: `false`, 0, an empty string or the first enum label.
///
/// It serves as a temporary default while a version's inserts omit the column. Returns `None` for
/// other types.
pub(crate) fn zero(column: &Column, holds: &Capacity) -> Option<DefaultValue> {
    use Type::{BigDecimal, Bool, Bytes, Decimal, Double, Enum, Float, Int, Text};
    Some(match (&column.ty, holds) {
        (Bool, _) => DefaultValue::Bool(false),
        (Int { .. } | Float | Double | Decimal | BigDecimal, _) => DefaultValue::Number("0".into()),
        (Text | Enum { .. }, Capacity::Labels(labels)) => {
            let first = labels.first().filter(|label| !label.contains('\\'))?;
            DefaultValue::Sql(format!("'{}'", first.replace('\'', "''")))
        }
        (Text, Capacity::Text(_)) | (Bytes, Capacity::Sized(..)) => DefaultValue::Sql("''".into()),
        _ => return None,
    })
}

/// Returns a default as SQL.
pub(crate) fn default_text(value: &DefaultValue) -> String {
    match value {
        DefaultValue::Bool(flag) => flag.to_string().to_uppercase(),
        DefaultValue::Number(text) | DefaultValue::Sql(text) => text.clone(),
    }
}
