//! The properties of a table, other than names and types, that affect what statements do: defaults,
//! collations, foreign key actions and so on.
//!
//! A version's record stores each as a string, which is empty if the property has its usual value.
//! Each function destructures its struct without `..`, so that a new attribute doesn't compile
//! until it is classified here.
//!
//! Other releases compare these strings, and some are hashed into a version's id. So they must never
//! change, and a new attribute may appear in one only if it has an unusual value.

use std::collections::BTreeMap;

use doudou_text::notation::{list, optional, optional_text, quoted};

use super::rule::Rule;
use crate::declared::{
    Action, Auto, Check, Column, DefaultValue, Deferral, ForeignKey, Index, IndexPart, Nulls, Table,
};

/// The key under which table-level options are stored in a version's map of properties.
pub(crate) const TABLE: &str = "table";

/// A group of column properties that versions compare: the default, the generation expression, or
/// the other options.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Aspect {
    Default,
    Expression,
    Options,
}

impl Aspect {
    pub(crate) fn key(self, column: &str) -> String {
        let aspect = match self {
            Self::Default => "Default",
            Self::Expression => "Expression",
            Self::Options => "Options",
        };
        format!("{aspect} {column}")
    }

    pub(crate) fn of(self, column: &Column) -> String {
        let Column {
            // Names, types, nullability, backfills and the tenant flag belong to no `Aspect`,
            // because the migration planner compares them separately.
            name: _,
            renamed_from: _,
            earlier_names: _,
            renamed_labels: _,
            ty: _,
            sql_type: _,
            unsigned: _,
            nullable: _,
            fill: _,
            down: _,
            is_tenant: _,
            // Comments don't affect what statements do.
            comment: _,
            is_comment_stated: _,
            // The remaining attributes affect what statements do, so they are recorded.
            default,
            generated,
            on_update,
            auto,
            sequence,
            charset,
            collation,
            zerofill,
            invisible,
            srid,
            extra,
        } = column;
        match self {
            Self::Default => match default.as_ref().filter(|_| column.has_default()) {
                Some(DefaultValue::Sql(text) | DefaultValue::Number(text)) => text.clone(),
                Some(DefaultValue::Bool(flag)) => flag.to_string(),
                None => String::new(),
            },
            Self::Expression => generated.iter().map(|generated| &*generated.expression).collect(),
            Self::Options => {
                let texts = [on_update, sequence, charset, collation, extra]
                    .map(|text| optional_text(text.as_deref()));
                let flags = [*auto == Some(Auto::Always), *zerofill, *invisible];
                unless_usual(
                    format!("({}, {}, {})", list(texts), list(flags), optional(*srid)),
                    "([None, None, None, None, None], [false, false, false], None)",
                )
            }
        }
    }
}

/// Copies the [options](Aspect::Options) of `other`, such as its collation, to `column`.
pub(crate) fn copy_options(column: &mut Column, other: &Column) {
    let Column {
        on_update,
        auto,
        sequence,
        charset,
        collation,
        zerofill,
        invisible,
        srid,
        extra,
        ..
    } = other.clone();
    // Only the kind of a counter is an option. The column neither gains nor loses its counter.
    let auto = column.auto.map(|own| auto.unwrap_or(own));
    *column = Column {
        on_update,
        auto,
        sequence,
        charset,
        collation,
        zerofill,
        invisible,
        srid,
        extra,
        ..column.clone()
    };
}

pub(crate) fn of_table(table: &Table) -> String {
    let Table {
        // Other code compares these attributes separately.
        name: _,
        namespace: _,
        renamed_from: _,
        earlier_names: _,
        columns: _,
        primary_key: _,
        indexes: _,
        foreign_keys: _,
        checks: _,
        exclusions: _,
        wide_columns: _,
        // Irrelevant here, because views are never passed to a sync.
        is_view: _,
        // These attributes only document the table or tune its storage, so they aren't recorded.
        comment: _,
        distributes_tenants: _,
        row_format: _,
        options: _,
        // The remaining attributes affect what statements do, so they are recorded.
        partition_by,
        partition_of,
        inherits,
        is_unlogged,
        engine,
        charset,
        collation,
    } = table;
    let texts =
        [partition_by, engine, charset, collation].map(|text| optional_text(text.as_deref()));
    let bounds = optional_text(partition_of.as_ref().map(|(_, bounds)| bounds.as_str()));
    unless_usual(
        format!("({}, {bounds}, {}, {is_unlogged})", list(texts), inherits.len()),
        "([None, None, None, None], None, 0, false)",
    )
}

/// Copies from `other` to `table` the table-level options that [`of_table`] records.
pub(crate) fn copy_table_options(table: &mut Table, other: &Table) {
    let Table {
        partition_by, partition_of, inherits, is_unlogged, engine, charset, collation, ..
    } = other.clone();
    *table = Table {
        partition_by,
        partition_of,
        inherits,
        is_unlogged,
        engine,
        charset,
        collation,
        ..table.clone()
    };
}

/// Returns a foreign key's action if it changes rows. `RESTRICT` and `NO ACTION` only reject the
/// statement, and give `None`.
pub(crate) fn effect(action: Option<Action>) -> Option<Action> {
    action.filter(|action| !matches!(action, Action::Restrict | Action::NoAction))
}

/// Returns, as a string, the options of an index or constraint that affect statements but aren't
/// part of its [text](Rule::text).
pub(crate) fn of_rule(rule: Rule<'_>) -> String {
    match rule {
        Rule::Index(Index {
            name: _,
            is_named: _,
            kind: _,
            condition: _,
            include: _,
            options: _,
            is_constraint: _,
            key_block_size: _,
            // A full-text query names its own language, so an index for another language makes the
            // query slower but doesn't change its result.
            language: _,
            comment: _,
            parts,
            method,
            nulls_not_distinct,
            deferral,
            parser,
            invisible,
        }) => {
            let parts = parts.iter().map(of_index_part).collect::<Vec<_>>().join(";");
            // Usual parts are empty, so an index that has no others gets the empty text.
            let parts = quoted(parts.trim_end_matches(';'));
            let method = optional_text(method.as_deref());
            let parser = optional_text(parser.as_deref());
            let deferral = deferral_name(*deferral);
            unless_usual(
                format!(
                    "({parts}, {method}, {parser}, {nulls_not_distinct}, {deferral}, {invisible})"
                ),
                r#"("", None, None, false, Never, false)"#,
            )
        }
        Rule::Foreign(ForeignKey {
            name: _,
            is_named: _,
            columns: _,
            parent: _,
            references: _,
            is_virtual: _,
            not_valid: _,
            on_delete,
            on_delete_sets,
            on_update,
            match_full,
            deferral,
            not_enforced,
        }) => {
            let on_delete = optional(effect(*on_delete).map(action_name));
            let sets = on_delete_sets.len();
            let on_update = optional(effect(*on_update).map(action_name));
            let deferral = deferral_name(*deferral);
            unless_usual(
                format!(
                    "({on_delete}, {sets}, {on_update}, {match_full}, {deferral}, {not_enforced})"
                ),
                "(None, 0, None, false, Never, false)",
            )
        }
        Rule::Check(Check {
            name: _,
            expression: _,
            column: _,
            not_valid: _,
            no_inherit,
            not_enforced,
        }) => unless_usual(format!("({no_inherit}, {not_enforced})"), "(false, false)"),
        Rule::Exclusion(_) => String::new(),
    }
}

fn of_index_part(part: &IndexPart) -> String {
    let IndexPart { key: _, prefix, collation, ops, descending, nulls } = part;
    let prefix = optional(*prefix);
    let collation = optional_text(collation.as_deref());
    let ops = optional_text(ops.as_deref());
    let nulls = optional(nulls.map(|nulls| match nulls {
        Nulls::First => "First",
        Nulls::Last => "Last",
    }));
    unless_usual(
        format!("({prefix}, {collation}, {ops}, {descending}, {nulls})"),
        "(None, None, None, false, None)",
    )
}

fn action_name(action: Action) -> &'static str {
    match action {
        Action::Restrict => "Restrict",
        Action::NoAction => "NoAction",
        Action::Cascade => "Cascade",
        Action::SetNull => "SetNull",
        Action::SetDefault => "SetDefault",
    }
}

fn deferral_name(deferral: Deferral) -> &'static str {
    match deferral {
        Deferral::Never => "Never",
        Deferral::Deferrable => "Deferrable",
        Deferral::Deferred => "Deferred",
    }
}

/// Returns all properties of a table that don't have their usual value, as strings by key. The key
/// for an index or constraint is its `Rule::text`.
pub(crate) fn all(table: &Table) -> BTreeMap<String, String> {
    let aspects = table.columns.iter().flat_map(|column| {
        [Aspect::Default, Aspect::Expression, Aspect::Options]
            .map(|aspect| (aspect.key(&column.name), aspect.of(column)))
    });
    let rules = Rule::all(table).map(|rule| (rule.text().into(), of_rule(rule)));
    let all = aspects.chain(rules).chain([(TABLE.to_owned(), of_table(table))]);
    all.filter(|(_, text)| !text.is_empty()).collect()
}

fn unless_usual(text: String, usual: &str) -> String {
    if text == usual { String::new() } else { text }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::Kind;
    use crate::declared::{IndexKey, TableName};
    use crate::release::model::version::Version;

    /// Returns a table with one unusual value of each property, and with their usual ones.
    fn table() -> Table {
        let text = |text: &str| Some(text.to_owned());
        let name = || TableName { namespace: None, name: "shelf".into() };
        let plain = |name: &str| Column { name: name.into(), ..Column::default() };
        let column = Column {
            default: Some(DefaultValue::Sql("'x'".into())),
            on_update: text("now()"),
            sequence: text("START 5"),
            charset: text("latin1"),
            collation: text("\"C\""),
            extra: text("it's\n价"),
            auto: Some(Auto::Always),
            invisible: true,
            srid: Some(4326),
            ..plain("a")
        };
        let part = |name: &str| IndexPart::new(IndexKey::Column(name.into()));
        let first = IndexPart { prefix: Some(9), nulls: Some(Nulls::First), ..part("a") };
        let last = IndexPart {
            collation: text("C"),
            ops: text("text_ops"),
            descending: true,
            nulls: Some(Nulls::Last),
            ..part("c")
        };
        let index = Index {
            parts: vec![first, part("b"), last, part("d")],
            method: text("gin"),
            parser: text("ngram"),
            nulls_not_distinct: true,
            deferral: Deferral::Deferrable,
            ..Index::default()
        };
        let key = |column: &str, on_delete, on_update| ForeignKey {
            columns: vec![column.into()],
            parent: name(),
            on_delete: Some(on_delete),
            on_update: Some(on_update),
            ..ForeignKey::default()
        };
        let deferred = ForeignKey {
            on_delete_sets: vec!["a".into()],
            match_full: true,
            deferral: Deferral::Deferred,
            ..key("a", Action::SetNull, Action::Cascade)
        };
        let check = |expression: &str| Check { expression: expression.into(), ..Check::default() };
        Table {
            name: "book".into(),
            columns: vec![column, plain("b")],
            indexes: vec![index, Index { parts: vec![part("b")], ..Index::default() }],
            foreign_keys: vec![
                deferred,
                key("b", Action::SetDefault, Action::Restrict),
                key("c", Action::Restrict, Action::NoAction),
            ],
            checks: vec![Check { no_inherit: true, ..check("a > 0") }, check("b > 0")],
            partition_by: text("HASH (a)"),
            engine: text("MyISAM"),
            collation: text("latin1_bin"),
            partition_of: Some((name(), "DEFAULT".into())),
            inherits: vec![name()],
            is_unlogged: true,
            ..Table::default()
        }
    }

    #[test]
    fn the_stored_properties_stay_the_same() {
        let lines: Vec<_> =
            all(&table()).iter().map(|(key, text)| format!("{key}: {text}")).collect();
        let stored = r#"Default a: 'x'
Options a: ([Some("now()"), Some("START 5"), Some("latin1"), Some("\"C\""), Some("it's\n价")], [true, false, true], Some(4326))
check (a > 0): (true, false)
foreign key (a) to shelf: (Some(SetNull), 1, Some(Cascade), true, Deferred, false)
foreign key (b) to shelf: (Some(SetDefault), 0, None, false, Never, false)
index (a, b, c, d): ("(Some(9), None, None, false, Some(First));;(None, Some(\"C\"), Some(\"text_ops\"), true, Some(Last))", Some("gin"), Some("ngram"), true, Deferrable, false)
table: ([Some("HASH (a)"), Some("MyISAM"), None, Some("latin1_bin")], Some("DEFAULT"), 1, true)"#;
        assert_eq!(lines.join("\n"), stored);
        assert!(all(&Table::default()).is_empty());
        assert_eq!(Aspect::Expression.key("a"), "Expression a");
    }

    #[test]
    fn the_id_of_a_version_stays_the_same() {
        let version = Version::new("shop", "1.0.0", Kind::Postgres, &[table()], Duration::ZERO);
        assert_eq!(version.id, "f809fb239f852a27");
    }
}
