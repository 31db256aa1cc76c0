//! The PostgreSQL types of a statement's parameters and result columns, and their lookup in
//! `pg_type`.

use std::collections::HashMap;
use std::io;

use sqlx::TypeInfo as _;
use sqlx::postgres::{PgTypeInfo, PgTypeKind};

use super::exchange::Work;
use super::fields::{Fields, malformed};
use super::physical::PostgresPhysical;
use super::wire::built_in;

#[derive(Clone)]
pub(super) struct Type {
    /// The type's OID in `pg_type`.
    pub(super) oid: u32,
    /// The name to use in a cast. It implies no length limit, so the cast truncates nothing.
    pub(super) name: String,
    pub(super) kind: Kind,
}

#[derive(Clone)]
pub(super) enum Kind {
    Plain,
    Enum,
    Domain(Box<Type>),
    Array(Box<Type>),
}

/// Converts sqlx's description of a type.
pub(super) fn type_of(ty: &PgTypeInfo) -> Type {
    let name = match ty.name() {
        "BIT" => "varbit",
        "CHAR" => "bpchar",
        "\"CHAR\"" => "\"char\"",
        name => name,
    };
    // sqlx names a type that it has not looked up `?`, and `kind()` would panic for it.
    let known_kind = if name == "?" { None } else { Some(ty.kind()) };
    let kind = match known_kind {
        Some(PgTypeKind::Enum(_)) => Kind::Enum,
        Some(PgTypeKind::Domain(base)) => Kind::Domain(type_of(base).into()),
        Some(PgTypeKind::Array(element)) => Kind::Array(type_of(element).into()),
        _ => Kind::Plain,
    };
    Type { oid: ty.oid().map_or(0, |oid| oid.0), name: name.to_owned(), kind }
}

pub(super) struct Column {
    pub(super) name: String,
    pub(super) ty: Type,
}

/// A statement's parameter and column types, from the server's `ParameterDescription` and
/// `RowDescription`.
#[derive(Default, PartialEq, Eq, Hash)]
pub(super) struct Description {
    pub(super) parameters: Vec<u32>,
    columns: Vec<ColumnDescription>,
}

#[derive(PartialEq, Eq, Hash)]
struct ColumnDescription {
    name: String,
    /// The OID of its type.
    oid: u32,
    /// The type modifier, such as a length. It only makes two descriptions differ.
    modifier: [u8; 4],
}

#[cfg(feature = "pipeline")]
impl Description {
    pub(super) fn of_parameters(mut fields: Fields<'_>) -> io::Result<Self> {
        let parameters = (0..fields.count()?).map(|_| fields.bytes().map(u32::from_be_bytes));
        Ok(Self { parameters: parameters.collect::<Result<_, _>>()?, columns: Vec::new() })
    }

    pub(super) fn add_columns(&mut self, mut fields: Fields<'_>) -> io::Result<()> {
        for _ in 0..fields.count()? {
            let name = fields.text()?.to_owned();
            let _origin = fields.bytes::<6>()?;
            let oid = u32::from_be_bytes(fields.bytes()?);
            let _size = fields.bytes::<2>()?;
            let modifier = fields.bytes()?;
            self.columns.push(ColumnDescription { name, oid, modifier });
            let _format = fields.bytes::<2>()?;
        }
        Ok(())
    }
}

/// A cache of `pg_type` rows by OID.
#[derive(Default)]
pub(super) struct Types(HashMap<u32, TypeRow>);

struct TypeRow {
    name: String,
    /// `e` for an enum, `d` for a domain, and `b` for a base type, which includes arrays.
    typtype: u8,
    /// The OID of the base type of a domain or the element type of an array, or else 0.
    inner: u32,
}

#[cfg(feature = "pipeline")]
impl Types {
    pub(super) fn get(&self, oid: u32) -> Type {
        if let Some((_, name)) = built_in(oid) {
            return Type { oid, name: name.to_owned(), kind: Kind::Plain };
        }
        let Some(row) = self.0.get(&oid) else {
            return Type { oid, name: oid.to_string(), kind: Kind::Plain };
        };
        let kind = match row.typtype {
            b'e' => Kind::Enum,
            b'd' => Kind::Domain(self.get(row.inner).into()),
            b'b' if row.inner != 0 => Kind::Array(self.get(row.inner).into()),
            _ => Kind::Plain,
        };
        Type { oid, name: row.name.clone(), kind }
    }

    pub(super) fn columns(&self, description: &Description) -> impl Iterator<Item = Column> {
        let columns = description.columns.iter();
        columns.map(|column| Column { name: column.name.clone(), ty: self.get(column.oid) })
    }
}

#[cfg(feature = "pipeline")]
impl PostgresPhysical {
    /// Loads the types of a description that are neither built in nor cached from `pg_type`, and
    /// caches them.
    pub(super) async fn look_up(&mut self, description: &Description) -> sqlx::Result<()> {
        const INNER: &str =
            "CASE WHEN typtype = 'b' AND typcategory = 'A' THEN typelem ELSE typbasetype END";
        let mut oids = description.parameters.clone();
        oids.extend(description.columns.iter().map(|column| column.oid));
        oids.retain(|oid| built_in(*oid).is_none() && !self.memory.types.0.contains_key(oid));
        oids.sort_unstable();
        oids.dedup();
        if oids.is_empty() {
            return Ok(());
        }

        let sql = format!(
            "WITH RECURSIVE needed (id) AS (SELECT unnest(ARRAY{oids:?}::oid[]) \
             UNION SELECT {INNER} FROM pg_catalog.pg_type JOIN needed ON oid = id) \
             SELECT oid, pg_catalog.format_type(oid, -1), typtype, {INNER} \
             FROM pg_catalog.pg_type JOIN needed ON oid = id"
        );
        let rows = self.exchange(Work::Query(&sql)).await?.last()?;
        for row in 0..rows.count {
            let name = String::from_utf8_lossy(rows.value(row, 1).ok_or_else(malformed)?);
            let [typtype] = rows.fixed(row, 2)?;
            let inner = u32::from_be_bytes(rows.fixed(row, 3)?);
            let oid = u32::from_be_bytes(rows.fixed(row, 0)?);
            self.memory.types.0.insert(oid, TypeRow { name: name.into_owned(), typtype, inner });
        }
        Ok(())
    }
}
