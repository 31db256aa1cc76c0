//! Converts a declared column.

use super::fragments::{self, Fragment};
use crate::declared::{self, Finding, Place, Type};
use crate::mysql::model::{
    Column, ColumnType, DefaultValue, Generated, IntegerKind, Mapping, Size,
};

/// Stands for a type that was rejected, so that later checks skip its column.
const REFUSED: ColumnType = ColumnType::Other(String::new());

pub(crate) fn is_refused(ty: &ColumnType) -> bool {
    *ty == REFUSED
}

/// Returns the column type of a field without `type = "…"`, if it has one.
#[must_use]
pub fn column_type(ty: &Type, mapping: Mapping) -> Option<ColumnType> {
    let float =
        |double| ColumnType::Float { double, digits: None, unsigned: false, zerofill: false };
    Some(match ty {
        Type::Bool => ColumnType::BOOL,
        Type::Int { bits, unsigned } => {
            let kind = match bits {
                8 => IntegerKind::Tiny,
                16 => IntegerKind::Small,
                32 => IntegerKind::Int,
                _ => IntegerKind::Big,
            };
            ColumnType::integer(kind, *unsigned)
        }
        Type::Float => float(false),
        Type::Double => float(true),
        Type::Decimal => mapping.decimal(),
        Type::Char => ColumnType::Char(1),
        Type::Text => ColumnType::Varchar(255),
        Type::Bytes => ColumnType::Blob(Size::Normal),
        Type::Uuid => ColumnType::Binary(16),
        Type::Date => ColumnType::Date,
        Type::Time | Type::Duration => mapping.time(),
        Type::DateTime => mapping.date_time(),
        Type::Instant => mapping.instant(),
        Type::Json | Type::List(_) => ColumnType::Json,
        // The longest text of an IPv6 address.
        Type::Address => ColumnType::Varchar(45),
        Type::Enum { labels, .. } => ColumnType::Enum(labels.clone()),
        Type::BigDecimal | Type::Native => return None,
    })
}

/// Returns the column, and the condition of a `CHECK` in its `extra`.
pub(super) fn column(
    declared: &declared::Column,
    mapping: Mapping,
    place: Place,
    found: &mut Vec<Finding>,
) -> (Column, Option<String>) {
    let ty = convert_type(declared, mapping, place.at("type"), found);
    let default = convert_default(declared, place.at("default"), found);
    let generated = convert_generated(declared, place.at("generated"), found);
    let on_update = match &declared.on_update {
        Some(sql) => fragments::on_update(Fragment { sql, place: place.at("on_update") }, found),
        None => None,
    };
    let mut column = Column {
        name: declared.name.clone(),
        renamed_from: declared.renamed_from.clone(),
        ty: ty.unwrap_or(REFUSED),
        charset: declared.charset.clone(),
        collation: declared.collation.clone(),
        nullable: declared.nullable,
        default,
        on_update,
        auto_increment: declared.auto.is_some(),
        generated,
        // A doc comment is added last, so that a `COMMENT` in `extra` wins over it without an error.
        comment: if declared.is_comment_stated { declared.comment.clone() } else { String::new() },
        invisible: declared.invisible,
        srid: declared.srid,
    };

    let mut check = None;
    if !is_refused(&column.ty) {
        fit_type(&mut column, declared, place, found);
        if let Some(sql) = &declared.extra {
            check = add_extra(&mut column, Fragment { sql, place: place.at("extra") }, found);
        }
    }
    if mapping == Mapping::Wide {
        follow_precision(&mut column, declared);
    }
    if column.comment.is_empty() {
        column.comment.clone_from(&declared.comment);
    }
    (column, check)
}

/// Returns the stated type, or else the one for the field's Rust type.
fn convert_type(
    declared: &declared::Column,
    mapping: Mapping,
    place: Place,
    found: &mut Vec<Finding>,
) -> Option<ColumnType> {
    if let Some(sql) = &declared.sql_type {
        return fragments::column_type(Fragment { sql, place }, found);
    }
    if declared.ty == Type::BigDecimal {
        found.push(
            Finding::error(place, "a `BigDecimal` needs an explicit precision")
                .help("say it: `#[dd(type = \"decimal(38,10)\")]`"),
        );
    }
    column_type(&declared.ty, mapping)
}

/// Returns the default, or `None` if it is absent, `NULL` or unreadable.
fn convert_default(
    declared: &declared::Column,
    place: Place,
    found: &mut Vec<Finding>,
) -> Option<DefaultValue> {
    let default = declared.default.as_ref()?;
    let default = match declared.ty {
        Type::List(_) => default.for_json_list(),
        _ => default.clone(),
    };
    match default {
        declared::DefaultValue::Bool(flag) => {
            Some(DefaultValue::Literal(u8::from(flag).to_string()))
        }
        declared::DefaultValue::Number(number) => Some(DefaultValue::Literal(number)),
        declared::DefaultValue::Sql(sql) => {
            fragments::default(Fragment { sql: &sql, place }, found).flatten()
        }
    }
}

fn convert_generated(
    declared: &declared::Column,
    place: Place,
    found: &mut Vec<Finding>,
) -> Option<Generated> {
    let generated = declared.generated.as_ref()?;
    let expression = fragments::expression(Fragment { sql: &generated.expression, place }, found)?;
    Some(Generated { expression, stored: generated.stored })
}

/// Whether the SQL in `extra` gives the column a default or computes it.
pub(crate) fn extra_gives_value(declared: &declared::Column) -> bool {
    if declared.extra.is_none() {
        return false;
    }
    let (column, _) = column(declared, Mapping::Narrow, Place::table(0), &mut Vec::new());
    column.default.is_some() || column.auto_increment || column.generated.is_some()
}

/// Applies `unsigned` and `zerofill`, and reports the attributes that the type can't have.
fn fit_type(
    column: &mut Column,
    declared: &declared::Column,
    place: Place,
    found: &mut Vec<Finding>,
) {
    let name = &declared.name;
    let mut refuse = |attribute, what: &str, help: &str| {
        found.push(Finding::error(place.at(attribute), format!("`{name}` {what}")).help(help));
    };
    for (attribute, is_set) in [("unsigned", declared.unsigned), ("zerofill", declared.zerofill)] {
        if !is_set {
            continue;
        }
        match &mut column.ty {
            ColumnType::Integer { unsigned, zerofill, .. }
            | ColumnType::Decimal { unsigned, zerofill, .. }
            | ColumnType::Float { unsigned, zerofill, .. } => {
                // `zerofill` implies `unsigned`.
                *unsigned = true;
                *zerofill |= declared.zerofill;
            }
            _ => refuse(attribute, "is not numeric", "remove this attribute"),
        }
    }
    for (attribute, value) in [("charset", &declared.charset), ("collation", &declared.collation)] {
        if value.is_some() && !column.ty.has_charset() {
            refuse(attribute, "is not a text column and has no charset", "remove this attribute");
        }
    }
    if declared.srid.is_some() && !matches!(column.ty, ColumnType::Geometry(_)) {
        refuse("srid", "is not a geometry column", "give it a type such as `point`");
    }
}

/// Gives `CURRENT_TIMESTAMP` without a precision that of its column.
fn follow_precision(column: &mut Column, declared: &declared::Column) {
    let (ColumnType::DateTime(digits) | ColumnType::Timestamp(digits)) = column.ty else { return };
    // The model doesn't tell `CURRENT_TIMESTAMP` from an explicit `CURRENT_TIMESTAMP(0)`.
    let in_seconds =
        matches!(&declared.default, Some(declared::DefaultValue::Sql(sql)) if sql.contains("(0)"));
    if column.default == Some(DefaultValue::CurrentTimestamp(0)) && !in_seconds {
        column.default = Some(DefaultValue::CurrentTimestamp(digits));
    }
    if column.on_update == Some(0) {
        column.on_update = Some(digits);
    }
}

/// Applies the clauses of `extra`, and returns the condition of its `CHECK`. A clause that another
/// attribute already sets is an error.
fn add_extra(column: &mut Column, sql: Fragment<'_>, found: &mut Vec<Finding>) -> Option<String> {
    let (extra, condition) = fragments::extra(sql, column, found)?;
    let mut comment = non_empty(std::mem::take(&mut column.comment));

    let mut merger = Merger { place: sql.place, found };
    merger.merge("default", &mut column.default, extra.default);
    merger.merge("on_update", &mut column.on_update, extra.on_update);
    merger.merge("comment", &mut comment, non_empty(extra.comment));
    merger.merge("charset", &mut column.charset, extra.charset);
    merger.merge("collation", &mut column.collation, extra.collation);
    merger.merge("generated", &mut column.generated, extra.generated);
    merger.merge("srid", &mut column.srid, extra.srid);

    column.comment = comment.unwrap_or_default();
    column.auto_increment |= extra.auto_increment;
    column.invisible |= extra.invisible;
    column.nullable &= extra.nullable;
    condition
}

fn non_empty(text: String) -> Option<String> {
    if text.is_empty() { None } else { Some(text) }
}

/// Merges the options in the SQL of `extra` or `options` with those that have their own attributes.
pub(super) struct Merger<'a> {
    pub(super) place: Place,
    pub(super) found: &'a mut Vec<Finding>,
}

impl Merger<'_> {
    /// Sets `own`, the value of `attribute`, to `added`. It is an error if both have a value.
    pub(super) fn merge<T>(&mut self, attribute: &str, own: &mut Option<T>, added: Option<T>) {
        if own.is_none() {
            *own = added;
        } else if added.is_some() {
            let message =
                format!("`{}` and `{attribute}` set the same option", self.place.attribute);
            self.found.push(Finding::error(self.place, message).help("keep one of the two"));
        }
    }
}
