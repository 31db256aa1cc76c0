//! Reads the existing tables, with a fixed number of queries.

pub(super) mod queries;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::citus::Cluster;
use super::expression;
use super::model::{
    Check, Column, Counter, ForeignKey, Generated, Index, Name, Oid, Reference, Role, Sequence,
    Sql, Table, Type, read,
};
use super::names::{clip, string};
use super::session::{Fault, Row, Session};
use crate::declared::{Action, Auto, Deferral};
use crate::plan::Estimate;

#[derive(Debug, Default)]
pub(super) struct Catalog {
    pub(super) tables: Vec<Table>,
    pub(super) enums: HashMap<Name, Vec<String>>,
    /// The tables, indexes, sequences and views. An index has its table's identifier.
    pub(super) relations: BTreeMap<Name, Oid>,
    pub(super) views: BTreeSet<Name>,
    pub(super) namespaces: BTreeSet<String>,
    pub(super) cluster: Cluster,
}

/// The tables to read. Partitions are always read.
#[derive(Debug)]
pub(super) struct Scope<'a> {
    /// [`queries::IS_TABLE`] or [`queries::IS_VIEW`].
    pub(super) kind: &'a str,
    /// The namespaces to search. `None` means all.
    pub(super) namespaces: Option<BTreeSet<&'a str>>,
    pub(super) prefix: &'a str,
    /// Tables that are read although they lack the prefix.
    pub(super) names: BTreeSet<&'a str>,
}

impl<'a> Scope<'a> {
    /// Adds tables, each as `name` or `namespace.name`.
    pub(super) fn include(&mut self, tables: &'a [String]) {
        for table in tables {
            let Some((namespace, name)) = table.split_once('.') else {
                self.names.insert(clip(table));
                continue;
            };
            self.names.insert(clip(name));
            if let Some(namespaces) = &mut self.namespaces {
                namespaces.insert(clip(namespace));
            }
        }
    }
}

/// Returns a list for `IN`.
pub(super) fn list<T: ToString>(items: impl IntoIterator<Item = T>) -> String {
    let items = items.into_iter().map(|item| string(&item.to_string()));
    let items = items.collect::<Vec<_>>().join(", ");
    if items.is_empty() { "(NULL)".to_owned() } else { format!("({items})") }
}

impl Catalog {
    /// Reads the tables in `scope`, the other names in their namespaces, and all enum types.
    pub(super) async fn read(session: &mut Session, scope: &Scope<'_>) -> Result<Self, Fault> {
        let mut catalog = Self { cluster: Cluster::read(session).await?, ..Self::default() };

        let namespaces = match &scope.namespaces {
            Some(names) => format!("nspname IN {} OR relispartition", list(names)),
            None => "true".to_owned(),
        };
        let prefix = string(scope.prefix);
        let names = list(&scope.names);
        let condition = format!(
            "{} AND ({namespaces}) AND (starts_with(relname, {prefix}) OR relname IN {names} OR relispartition)",
            scope.kind
        );
        catalog.tables =
            session.query(&queries::tables(&condition)).await?.iter().map(table).collect();

        for row in session.query(&queries::relations(&namespaces)).await? {
            catalog.relations.insert(name(&row), row.number("owner"));
            if row.flag("is_view") {
                catalog.views.insert(name(&row));
            }
        }

        let rows = session.query("SELECT nspname FROM pg_namespace").await?;
        catalog.namespaces = rows.iter().map(|row| row.value().to_owned()).collect();

        for row in session.query(queries::ENUMS).await? {
            let name = Name::new(row.text("nspname"), row.text("typname"));
            // An enum without labels has one row, with `NULL`.
            let labels = catalog.enums.entry(name).or_default();
            if let Some(label) = row.optional("enumlabel") {
                labels.push(label.to_owned());
            }
        }

        read_parts(session, &mut catalog.tables).await?;
        Ok(catalog)
    }
}

/// Reads the parents, columns, indexes and constraints of the tables.
async fn read_parts(session: &mut Session, tables: &mut [Table]) -> Result<(), Fault> {
    let oids = list(tables.iter().map(|table| table.oid));
    let version = session.version;
    let positions: HashMap<Oid, usize> = tables.iter().map(|table| table.oid).zip(0..).collect();
    let owner = |row: &Row| positions[&row.number("owner")];

    for row in session.query(&queries::parents(&oids)).await? {
        tables[owner(&row)].parents.push(name(&row));
    }

    // A column is made of three results: its own row, its type, and the sequences that it owns.
    let columns = session.query(&queries::columns(&oids)).await?;
    let used: BTreeSet<Oid> = columns.iter().map(|row| row.number("atttypid")).collect();
    let types = session.query(&queries::types(&list(used))).await?;
    let types: HashMap<Oid, Type> = types.iter().map(|row| (row.number("oid"), ty(row))).collect();
    let mut sequences: HashMap<(usize, i16), Vec<Row>> = HashMap::new();
    for row in session.query(&queries::sequences(&oids)).await? {
        sequences.entry((owner(&row), row.number("attnum"))).or_default().push(row);
    }
    for row in columns {
        let at = owner(&row);
        let ty = types.get(&row.number("atttypid")).cloned().unwrap_or_default();
        let owned = sequences.remove(&(at, row.number("attnum"))).unwrap_or_default();
        tables[at].columns.push(column(&row, ty, &owned));
    }

    let classes = session.query(queries::OPERATOR_CLASSES).await?;
    let classes = classes.iter().map(|row| (row.text("oid"), row.text("opcname"))).collect();
    for row in session.query(&queries::indexes(&oids, version)).await? {
        tables[owner(&row)].indexes.extend(index(&row, &classes));
    }

    for row in session.query(&queries::constraints(&oids, version)).await? {
        match row.text("contype") {
            "c" => tables[owner(&row)].checks.push(check(&row)),
            _ => tables[owner(&row)].foreign_keys.push(foreign_key(&row)),
        }
    }
    Ok(())
}

fn name(row: &Row) -> Name {
    Name::new(row.text("nspname"), row.text("relname"))
}

fn table(row: &Row) -> Table {
    // A table that was never analysed has no estimate, which the server reports as -1 or 0.
    let rows = u64::try_from(row.number::<i64>("tuples")).ok().filter(|rows| *rows > 0);
    Table {
        oid: row.number("oid"),
        name: name(row),
        stored: name(row),
        comment: row.text("description").to_owned(),
        partition_key: row.optional("key").and_then(read::shape),
        bound: row.optional("bound").map(read::bound),
        is_unlogged: row.flag("is_unlogged"),
        parameters: read::parameters(row.text("parameters")),
        is_owned: row.flag("is_owned"),
        estimate: rows.map(|rows| Estimate { rows, bytes: row.number("bytes") }),
        ..Table::default()
    }
}

/// Reads a row of [`queries::types`]. The result is complete after [`Type::spelled`].
pub(super) fn ty(row: &Row) -> Type {
    let category = row.number("typcategory");
    match row.optional("typname") {
        Some(name) => Type::of_enum(Name::new(row.text("nspname"), name), category == 'A'),
        None => Type {
            plain: row.text("plain").to_owned(),
            base: row.text("base").to_owned(),
            category,
            is_domain: row.flag("is_domain"),
            is_collatable: row.flag("is_collatable"),
            ..Type::default()
        },
    }
}

/// Returns the counter of a column if `sequence`, which the column owns, gives it its values.
fn counter(column: &Row, sequence: &Row) -> Option<Counter> {
    let kind = match (column.text("attidentity"), sequence.flag("is_identity")) {
        ("a", true) => Auto::Always,
        ("d", true) => Auto::ByDefault,
        // A column is serial if its default is just the next value of its own sequence.
        _ if sequence.text("call") == column.text("expression") => Auto::Serial,
        _ => return None,
    };
    let sequence = Sequence {
        name: Some(name(sequence)),
        bits: Sequence::bits_of(sequence.text("seqtypid"))?,
        start: Some(sequence.number("seqstart")),
        increment: sequence.number("seqincrement"),
        min: sequence.number("seqmin"),
        max: sequence.number("seqmax"),
        cache: sequence.number("seqcache"),
        cycles: sequence.flag("seqcycle"),
    };
    Some(Counter { kind, sequence })
}

/// Reads a row of [`queries::columns`]. `sequences` are those that the column owns.
fn column(row: &Row, ty: Type, sequences: &[Row]) -> Column {
    let counter = sequences.iter().find_map(|sequence| counter(row, sequence));

    // The catalogue has one place for a default and for the expression of a generated column.
    let expression = row.optional("expression").map(|sql| Sql::new(read::without_brackets(sql)));
    let (default, generated) = match row.text("attgenerated") {
        // The default of a serial column is a part of its counter.
        "" if counter.is_some() => (None, None),
        "" => (expression, None),
        kind => {
            (None, expression.map(|expression| Generated { expression, is_stored: kind == "s" }))
        }
    };

    Column {
        name: row.text("attname").to_owned(),
        stored: row.text("attname").to_owned(),
        ty: ty.spelled(row.text("type")),
        collation: row.optional("collation").and_then(read::collation),
        is_required: row.flag("attnotnull"),
        unvalidated: row.optional("unvalidated").map(str::to_owned),
        default,
        counter,
        generated,
        comment: row.text("description").to_owned(),
        is_inherited: row.flag("is_inherited"),
    }
}

fn deferral(row: &Row) -> Deferral {
    match (row.flag("condeferrable"), row.flag("condeferred")) {
        (_, true) => Deferral::Deferred,
        (true, _) => Deferral::Deferrable,
        _ => Deferral::Never,
    }
}

/// Returns `None` for an index that was dropped while the catalogue was read.
fn index(row: &Row, default_classes: &HashMap<&str, &str>) -> Option<Index> {
    let mut shape = read::definition(row.text("definition"))?;
    shape.deferral = deferral(row);
    // The definition omits default operator classes, which a struct may state.
    for (part, class) in shape.parts.iter_mut().zip(row.text("indclass").split(' ')) {
        part.used_ops = default_classes.get(class).map(|name| (*name).to_owned());
    }
    Some(Index {
        oid: row.number("indexrelid"),
        name: row.text("relname").to_owned(),
        role: match row.text("contype") {
            "p" => Role::Primary,
            "u" => Role::UniqueConstraint,
            "x" => Role::Exclusion,
            _ if row.flag("indisunique") => Role::Unique,
            _ => Role::Plain,
        },
        shape,
        comment: row.text("description").to_owned(),
        is_valid: row.flag("indisvalid"),
        parent: row.text("inhparent").parse().ok(),
        is_inherited: false,
        is_replica_identity: row.flag("indisreplident"),
        is_clustered: row.flag("indisclustered"),
    })
}

fn check(row: &Row) -> Check {
    Check {
        oid: row.number("oid"),
        name: row.text("conname").to_owned(),
        condition: Sql::new(read::without_brackets(row.text("condition"))),
        is_valid: row.flag("convalidated"),
        no_inherit: row.flag("connoinherit"),
        is_enforced: row.flag("is_enforced"),
    }
}

fn foreign_key(row: &Row) -> ForeignKey {
    let action = |column| match row.text(column) {
        "r" => Action::Restrict,
        "c" => Action::Cascade,
        "n" => Action::SetNull,
        "d" => Action::SetDefault,
        _ => Action::NoAction,
    };
    let names = |column| expression::columns(row.text(column));
    ForeignKey {
        oid: row.number("oid"),
        name: row.text("conname").to_owned(),
        reference: Reference {
            columns: names("columns"),
            parent: name(row),
            references: names("references"),
            on_delete: action("confdeltype"),
            on_delete_sets: names("sets"),
            on_update: action("confupdtype"),
            match_full: row.text("confmatchtype") == "f",
            deferral: deferral(row),
            is_enforced: row.flag("is_enforced"),
        },
        is_valid: row.flag("convalidated"),
        index: row.number("conindid"),
    }
}
