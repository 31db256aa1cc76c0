//! A table whose columns are chosen at run time.

use std::cell::Cell as Variable;
use std::fmt;
use std::sync::LazyLock;

use bigdecimal::BigDecimal;
use doudou_db::__private::{FieldType, declared};
use doudou_db::{
    Bound, BoxError, Cell, Cells, Column, Keyed, Number, Read, Shape, Table, Tables, Value,
};

use super::Subject;
use super::fields::{self, COLUMN_TYPES, Field};

/// The number of columns beside the key.
pub(super) const COLUMNS: usize = 7;

/// A field type on a column type.
#[derive(Clone)]
pub(super) struct Pair {
    pub(super) field: &'static Field,
    pub(super) ty: &'static str,
    pub(super) is_nullable: bool,
    pub(super) is_indexed: bool,
    /// The samples that all databases store alike, each with the value that is read back.
    pub(super) values: Vec<(Bound, Bound)>,
}

impl Pair {
    pub(super) fn all() -> Vec<Self> {
        static FIELDS: LazyLock<Vec<Field>> = LazyLock::new(fields::all);
        let pair = |field, ty| Self {
            field,
            ty,
            is_nullable: true,
            is_indexed: false,
            values: Vec::new(),
        };
        FIELDS.iter().flat_map(|field| COLUMN_TYPES.iter().map(move |ty| pair(field, ty))).collect()
    }

    /// Returns whether both the field and the column are integers.
    pub(super) fn holds_integers(&self) -> bool {
        self.is_on("int bigint") && ["u8", "i32", "i64", "u64"].contains(&self.field.name)
    }

    /// Returns whether the column's type begins with one of the words.
    pub(super) fn is_on(&self, types: &str) -> bool {
        types.split(' ').any(|ty| self.ty.split(['(', ' ']).next() == Some(ty))
    }
}

impl fmt::Debug for Pair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} on {}{}",
            self.field.name,
            self.ty,
            if self.is_indexed { ", indexed" } else { "" }
        )
    }
}

thread_local! {
    static NUMBER: Variable<usize> = const { Variable::new(0) };
    static PAIRS: Variable<&'static [Pair]> = const { Variable::new(&[]) };
    static SHAPE: Variable<Option<&'static Shape>> = const { Variable::new(None) };
    /// The column whose field reads the next [`Any`].
    static READING: Variable<usize> = const { Variable::new(0) };
}

fn define(_: &str) -> declared::Table {
    use declared::{Index, IndexKey, IndexKind, IndexPart};
    let column = |name: &str, ty: &str| declared::Column {
        name: name.to_owned(),
        sql_type: Some(ty.to_owned()),
        // Any type but `Native` makes PostgreSQL translate MySQL's spellings.
        ty: declared::Type::Text,
        ..Default::default()
    };
    let index = |name: String, kind, column: &str| Index {
        name,
        kind,
        parts: vec![IndexPart::new(IndexKey::Column(column.to_owned()))],
        ..Index::default()
    };
    let mut table = declared::Table { name: format!("t{}", NUMBER.get()), ..Default::default() };
    table.columns.push(column("id", "bigint"));
    table.primary_key = Some(index("PRIMARY".into(), IndexKind::Primary, "id"));
    for (at, pair) in PAIRS.get().iter().enumerate() {
        let mut column = column(&format!("c{at}"), pair.ty);
        column.nullable = pair.is_nullable;
        column.collation = pair.is_on("char varchar text enum set").then(|| "utf8mb4_bin".into());
        column.ty = match pair.ty {
            "bit(8)" => declared::Type::Int { bits: 8, unsigned: true },
            "float" => declared::Type::Float,
            _ if pair.is_on("time") && pair.field.name.ends_with("Delta") => {
                declared::Type::Duration
            }
            _ => column.ty,
        };
        if pair.is_indexed && !pair.is_on("text blob json") {
            table.indexes.push(index(format!("i{at}"), IndexKind::Plain, &column.name));
        }
        table.columns.push(column);
    }
    table
}

/// Declares a foreign key from `id` to itself, for queries through relations. It is never created.
fn define_related(prefix: &str) -> declared::Table {
    let mut table = define(prefix);
    let id = || vec!["id".to_owned()];
    let parent = table.full_name();
    let key =
        declared::ForeignKey { columns: id(), parent, references: id(), ..Default::default() };
    table.foreign_keys.push(key);
    table
}

/// Creates a table on each database. From then on, [`Row`] is a row of it.
pub(super) async fn create(subjects: &[Subject], pairs: &[Pair]) {
    static NONE: Tables = Tables::new(&[]);
    let fields = [FieldType::of::<i64>()].into_iter().chain(pairs.iter().map(|pair| pair.field.ty));
    let fields = &*fields.collect::<Vec<_>>().leak();
    let [shape, related] = [define, define_related]
        .map(|define| &*Box::leak(Box::new(Shape::new(define, None, &NONE, fields))));
    NUMBER.set(NUMBER.get() + 1);
    PAIRS.set(pairs.to_vec().leak());
    SHAPE.set(Some(related));
    for Subject { db, .. } in subjects {
        db.execute(&format!("DROP TABLE IF EXISTS t{}", NUMBER.get() - 1), ()).await.unwrap();
        db.sync(Tables::new(vec![shape].leak())).await.unwrap();
    }
}

pub(super) fn pairs() -> &'static [Pair] {
    PAIRS.get()
}

pub(super) const ID: Column<Row, i64, Row> = Column::new(0);

/// Returns a column, and lets its field read the results of the next query.
pub(super) fn column(at: usize) -> Column<Row, Option<Any>> {
    READING.set(at);
    Column::new(at + 1)
}

/// A value of any field type.
#[derive(Debug, Clone)]
pub(super) struct Any(pub(super) Bound);

impl Value for Any {
    fn to_bound(&self) -> Bound {
        self.0.clone()
    }

    fn from_cell(cell: Cell<'_>) -> Result<Self, BoxError> {
        (PAIRS.get()[READING.get()].field.read)(cell).map(Self)
    }
}

impl Number for Any {
    type Sum = BigDecimal;
}

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Row {
    pub(super) id: i64,
    pub(super) values: Vec<Bound>,
}

impl Read for Row {
    const WIDTH: usize = 1 + COLUMNS;

    fn read(cells: &mut Cells<'_>) -> doudou_db::Result<Self> {
        let mut row = Self { id: cells.read()?, values: Vec::new() };
        for at in 0..PAIRS.get().len() {
            READING.set(at);
            row.values.push(cells.read::<Option<Any>>()?.into());
        }
        Ok(row)
    }
}

impl Table for Row {
    fn shape() -> &'static Shape {
        SHAPE.get().unwrap()
    }

    fn bind_column(&self, column: usize) -> Bound {
        column.checked_sub(1).map_or(self.id.into(), |at| self.values[at].clone())
    }
}

impl Keyed for Row {
    type Key = i64;

    fn bind_key(key: i64) -> Vec<Bound> {
        vec![key.into()]
    }
}
