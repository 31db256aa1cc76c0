//! The names and fields with which the generated API exposes a table.

use doudou_build::syntax::{ident_text, is_identifier};
use doudou_schema::declared::{Column, DefaultValue, Index, IndexKind, Table, Type};
use doudou_text::windows::is_reserved_here;

use super::conventions::place;
use super::secrets;
use crate::outcome::{Failure, Result, failure};

/// Names that the generated svc.rs uses for crates and modules.
const RESERVED: &[&str] =
    &["chrono", "domain", "doudou_rt", "rust_decimal", "serde", "std", "thiserror", "uuid"];

/// The parameters of every list, which no filter may use.
const LIST_PARAMETERS: &[&str] = &["order_by", "page_size", "page_token"];

/// The attribute that sends a binary field as base64.
pub(super) fn base64_attribute(optional: bool) -> String {
    format!("#[serde({}with = \"doudou_rt::base64\")]", if optional { "default, " } else { "" })
}

pub(super) fn is_date(column: &Column) -> bool {
    matches!(column.ty, Type::Date | Type::DateTime | Type::Instant)
}

/// Whether MySQL fills a column with `0000-00-00`, which no date type can hold.
pub(super) fn defaults_to_zero_date(column: &Column) -> bool {
    is_date(column)
        && matches!(&column.default, Some(DefaultValue::Sql(sql)) if sql.starts_with("'0000-00-00"))
}

/// Whether a column's value can be a parameter in a URL.
fn is_scalar(column: &Column) -> bool {
    match column.ty {
        Type::BigDecimal | Type::Duration | Type::Json | Type::List(_) => false,
        // Geometries and vectors are bytes too.
        Type::Bytes => match column.sql_type.as_deref() {
            Some(sql) => sql.contains("binary") || sql.contains("blob"),
            None => true,
        },
        _ => true,
    }
}

/// Whether a B-tree or hash index has the column.
fn is_indexed(table: &Table, column: &Column) -> bool {
    let is_ordinary = |index: &&Index| {
        index.kind != IndexKind::Fulltext
            && index.method.as_deref().is_none_or(|method| ["btree", "hash"].contains(&method))
    };
    table.keys().filter(is_ordinary).flat_map(Index::columns).any(|name| name == column.name)
}

/// Returns `T` if `ty` is `wrapper<T>`.
fn type_argument<'a>(ty: &'a str, wrapper: &str) -> Option<&'a str> {
    ty.strip_prefix(wrapper)?.strip_prefix('<')?.strip_suffix('>')
}

pub(super) struct Resource {
    /// The table's name in routes and method names.
    pub(super) name: String,
    /// The module in `src/svc/`.
    pub(super) module: String,
    /// The path of the struct, from `crate`.
    pub(super) row: String,
    /// The `rename_all` of the struct, which the requests repeat.
    pub(super) case: Option<String>,
    /// The conditions of the templates that hold, such as the operations to generate.
    pub(super) parts: Vec<&'static str>,
    pub(super) fields: Vec<Field>,
    /// The fields of the primary key, in its order.
    pub(super) key: Vec<Field>,
}

/// The meaning of a column. Callers can change only ordinary ones.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Role {
    Ordinary,
    /// An insert must set it, because its default belongs to no tenant or to a wrong one.
    Tenant,
    /// An update must send the stored value, and raises it.
    Version,
    Created,
    Updated,
    Deleted,
}

#[derive(Clone)]
pub(super) struct Field {
    /// The identifier, with `r#` if it needs one.
    pub(super) ident: String,
    /// The path from the row to the field, through embedded structs.
    pub(super) access: String,
    /// The table and the column, for messages.
    pub(super) place: String,
    pub(super) role: Role,
    /// Whether a soft delete writes the field.
    pub(super) is_set_on_delete: bool,
    /// The code for the current time, if the methods write that.
    pub(super) now: Option<String>,
    /// Whether the column's constant takes the value in a `db::Json`.
    pub(super) is_wrapped: bool,
    /// The type without `Option`, as a path that is valid in the whole crate.
    pub(super) ty: String,
    pub(super) column: Column,
    /// Whether list requests can filter and sort by this field.
    pub(super) searchable: bool,
    /// Whether responses omit the field, because it holds a password or another secret.
    pub(super) is_secret: bool,
    /// Whether the field is a secret that responses can't omit, because it is the primary key.
    pub(super) is_secret_key: bool,
    /// Whether the field's value can be a parameter in a URL.
    scalar: bool,
    /// Whether `None` can stand for a zero date.
    pub(super) has_zero_dates: bool,
}

impl Resource {
    /// Pairs a table with its struct. `is_taken` tests the name of a module.
    ///
    /// The error says why the table can't be served.
    pub(super) fn new(
        table: &Table,
        name: String,
        row: String,
        fields: Vec<Field>,
        is_taken: impl Fn(&str) -> bool,
    ) -> Result<Self> {
        if let Some((parent, _)) = &table.partition_of {
            return Err(failure!("it is a partition of `{parent}`"));
        }
        let primary =
            table.primary_key.as_ref().ok_or_else(|| failure!("it has no primary key"))?;
        let mut key = Vec::new();
        for name in primary.columns() {
            let field = fields.iter().find(|field| field.column.name == name && field.scalar);
            let Some(field) = field else {
                return Err(failure!("the type of its key `{name}` doesn't fit in a path"));
            };
            key.push(field.clone());
        }

        let mut module = name.clone();
        while !is_identifier(&module)
            || RESERVED.contains(&&*module)
            || is_reserved_here(&module)
            || is_taken(&module)
        {
            module += "_table";
        }
        let parts = vec!["list", "get", "add", "delete", "update"];
        Ok(Self { name, module, row, case: None, parts, fields, key })
    }

    /// Returns the name of the struct.
    pub(super) fn ident(&self) -> &str {
        self.row.rsplit("::").next().unwrap_or_default()
    }

    /// Returns the name by which callers sort by a field.
    pub(super) fn order_name(&self, field: &Field) -> String {
        match self.case.as_deref() {
            Some("camelCase") => doudou_build::model::lower_camel(&field.wire_name()),
            _ => field.wire_name(),
        }
    }

    /// Whether a condition of the templates holds.
    pub(super) fn has(&self, part: &str) -> bool {
        if let Some(negated) = part.strip_prefix('!') {
            return !self.has(negated);
        }
        match part {
            "domain" => self.row.starts_with("crate::domain::"),
            "version" => self.version().is_some(),
            "update" if self.changeable().next().is_none() => false,
            _ => self.parts.contains(&part),
        }
    }

    /// Returns the field for optimistic locking.
    pub(super) fn version(&self) -> Option<&Field> {
        self.fields.iter().find(|field| field.role == Role::Version)
    }

    /// Whether an update can fail because the row has another version.
    pub(super) fn can_be_outdated(&self) -> bool {
        self.has("update") && self.has("version")
    }

    /// Returns the fields that an insert can set.
    pub(super) fn insertable(&self) -> impl Iterator<Item = &Field> {
        let given = self
            .fields
            .iter()
            .filter(|field| matches!(field.role, Role::Ordinary | Role::Tenant | Role::Version));
        given.filter(|field| field.column.auto.is_none() && field.column.generated.is_none())
    }

    /// Returns the fields that an update sets.
    pub(super) fn changeable(&self) -> impl Iterator<Item = &Field> {
        let is_key = |field: &Field| self.key.iter().any(|key| key.ident == field.ident);
        let ordinary = self.insertable().filter(|field| field.role == Role::Ordinary);
        ordinary.filter(move |field| !is_key(field) && field.column.on_update.is_none())
    }
}

impl Field {
    pub(super) fn new(ident: String, ty: &str, column: &Column, table: &Table) -> Self {
        let in_option = type_argument(ty, "Option");
        let is_option = in_option.is_some();
        let ty = in_option.unwrap_or(ty);
        let in_json = type_argument(ty, "db::Json");
        let ty = in_json.unwrap_or(ty).trim_start_matches("::").replace("<::", "<");

        // The field of a `NOT NULL` date is an `Option` in order to read zero dates.
        let has_zero_dates =
            defaults_to_zero_date(column) || (is_date(column) && is_option && !column.nullable);
        // From here on, `nullable` describes the field's type.
        let column = &Column { nullable: is_option, ..column.clone() };

        let is_secret = secrets::is_secret(table, column, &ident_text(&ident));
        let is_secret_key = secrets::is_secret_key(table, column, &ident_text(&ident));
        let scalar = is_scalar(column);
        let indexed = is_indexed(table, column);
        // A page token can't tell a zero date from null.
        let is_ambiguous = column.nullable && has_zero_dates;
        let searchable =
            indexed && scalar && !is_secret && !is_ambiguous && !LIST_PARAMETERS.contains(&&*ident);
        Self {
            access: ident.clone(),
            ident,
            place: place(table, column),
            role: Role::Ordinary,
            is_set_on_delete: false,
            now: None,
            is_wrapped: in_json.is_some(),
            ty,
            column: column.clone(),
            searchable,
            is_secret,
            is_secret_key,
            scalar,
            has_zero_dates,
        }
    }

    /// Returns the reason why a table with this field as a secret key gets no routes.
    pub(super) fn secret_key_refusal(&self) -> Failure {
        failure!(
            "a list would send its key `{}`, which looks like a secret; to serve it, put \
             `// doudou: keep all` on that field, and name the table to `doudou crud`",
            self.ident
        )
    }

    /// Treats the field as a secret.
    pub(super) fn hide(&mut self) {
        self.is_secret = true;
        self.searchable = false;
    }

    /// Treats the field as the tenant. A list can filter by it, also without an index.
    pub(super) fn make_tenant(&mut self) {
        self.role = Role::Tenant;
        self.searchable = self.scalar && !self.is_secret;
    }

    pub(super) fn wire_name(&self) -> String {
        ident_text(&self.ident)
    }

    /// Returns the path of the column's constant.
    pub(super) fn constant(&self) -> String {
        format!("table::{}", self.wire_name().to_uppercase())
    }

    pub(super) fn is_binary(&self) -> bool {
        self.ty == "Vec<u8>"
    }

    /// Returns the field's Rust type when it is a path or query parameter.
    pub(super) fn parameter_type(&self) -> &str {
        if self.is_binary() { "doudou_rt::Base64" } else { &self.ty }
    }

    /// Returns the field's form in the body of an insert, where only an omission gets the default.
    pub(super) fn in_insert(&self) -> Presence {
        if self.role == Role::Tenant {
            return Presence::Required;
        }
        let has_default = self.column.has_default();
        if self.has_zero_dates {
            // Null stands for the zero date.
            return if has_default { Presence::Optional } else { Presence::Required };
        }
        match (self.column.nullable, has_default) {
            (true, true) => Presence::Maybe,
            (false, true) => Presence::NeverNull,
            (true, false) => Presence::Optional,
            (false, false) => Presence::Required,
        }
    }

    /// Returns the field's form in the body of an update, where an omission must never erase a
    /// value. It may be omitted if callers can't read its value to send it back.
    pub(super) fn in_update(&self) -> Presence {
        match (self.column.nullable, self.is_secret) {
            (true, true) => Presence::Maybe,
            (false, true) => Presence::NeverNull,
            (true, false) if self.has_zero_dates => Presence::Optional,
            (true, false) => Presence::Nullable,
            (false, false) => Presence::Required,
        }
    }

    /// Declares the field of a request body.
    pub(super) fn declaration(&self, presence: Presence) -> String {
        let Self { ident, ty, .. } = self;
        let (attributes, ty): (&[&str], _) = match presence {
            Presence::Required => (&[], ty.clone()),
            Presence::Nullable => (&["schema(required)"], format!("Option<{ty}>")),
            Presence::Optional => (&[], format!("Option<{ty}>")),
            Presence::NeverNull => (
                &["schema(nullable = false)", "serde(skip_serializing_if = \"Option::is_none\")"],
                format!("Option<{ty}>"),
            ),
            Presence::Maybe => (
                &["serde(default, skip_serializing_if = \"doudou_rt::Maybe::is_absent\")"],
                format!("doudou_rt::Maybe<{}>", self.parameter_type()),
            ),
        };
        let mut lines: String =
            attributes.iter().map(|attribute| format!("    #[{attribute}]\n")).collect();
        if self.is_binary() && presence != Presence::Maybe {
            lines += &format!("    {}\n", base64_attribute(presence != Presence::Required));
        }
        format!("{lines}    pub {ident}: {ty},\n")
    }

    /// Returns the code that sets the column from a field of [`Self::declaration`].
    pub(super) fn assignment(&self, presence: Presence) -> String {
        let value = format!("self.{}", self.ident);
        let value = match presence {
            Presence::Required if self.is_wrapped => format!("db::Json({value})"),
            _ if self.is_wrapped => format!("{value}.map(db::Json)"),
            Presence::Maybe if self.is_binary() => format!("{value}.map(|bytes| bytes.to_vec())"),
            _ => value,
        };
        let method = if presence.may_be_omitted() { "set_some" } else { "set" };
        format!("{}.{method}({value})", self.constant())
    }
}

/// The ways in which a request body treats an omitted field and null.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Presence {
    /// Both are refused.
    Required,
    /// Null stores NULL, and an omission is refused.
    Nullable,
    /// Both leave the column to its default or its stored value.
    Optional,
    /// An omission leaves the column, and null is refused.
    NeverNull,
    /// An omission leaves the column, and null stores NULL.
    Maybe,
}

impl Presence {
    pub(super) fn may_be_omitted(self) -> bool {
        !matches!(self, Self::Required | Self::Nullable)
    }
}
