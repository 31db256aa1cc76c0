//! Parses a struct field into a column.

use doudou_build::syntax::{ItemId, ModuleId, docs, ident_text, segments_of};
use proc_macro2::TokenTree;
use syn::{Lit, Type};

use super::index::{self, IndexSyntax};
use super::names::{RenameRule, column_name};
use super::problem::{Declared, Problem, SourceSpan};
use super::reference::ReferenceSyntax;
use super::registry::{Target, attribute_items};
use super::syntax::{Item, Value, text};
use super::types::{RustType, TypeSyntax};
use super::{sql, sqlx, types};
use crate::model::{Column, ColumnType, DefaultValue, Generated, Mapping};
pub(super) use doudou_schema::mysql::limits::is_refused;

/// A field before the names in its type are resolved.
pub(super) enum MemberSyntax {
    /// A column whose type has only built-in names.
    Column(Box<Field>),
    Unresolved(Box<FieldSyntax>, TypeSyntax),
    /// The path of an embedded struct, and the attribute that embeds it.
    Embed(Declared<Vec<String>>, SourceSpan),
}

/// The contribution of a field to its table.
#[derive(Debug)]
pub(super) enum Member {
    Column(Box<Field>),
    /// An embedded struct, whose fields become columns at this position.
    Embed(ItemId, SourceSpan),
}

/// A column with the keys and constraints declared on its field.
#[derive(Debug)]
pub(super) struct Field {
    pub(super) ident: String,
    pub(super) column: Column,
    pub(super) places: ColumnSpans,
    pub(super) indexes: Vec<IndexSyntax>,
    pub(super) references: Vec<ReferenceSyntax>,
    pub(super) check: Option<Declared<String>>,
}

/// Source locations of a column's attributes. An absent attribute has the location of the field
/// name.
#[derive(Debug, Clone, Copy)]
pub(super) struct ColumnSpans {
    pub(super) name: SourceSpan,
    pub(super) ty: SourceSpan,
    pub(super) default: SourceSpan,
    pub(super) auto: SourceSpan,
    pub(super) on_update: SourceSpan,
    pub(super) renamed_from: SourceSpan,
    pub(super) comment: SourceSpan,
}

/// The `#[dd(…)]` attributes of a field.
#[derive(Default)]
struct Attributes {
    name: Option<Declared<String>>,
    rename_from: Option<Declared<String>>,
    comment: Option<Declared<String>>,
    charset: Option<Declared<String>>,
    collation: Option<Declared<String>>,
    ty: Option<Declared<String>>,
    default: Option<Declared<Option<DefaultValue>>>,
    /// Whether the default states the precision 0, as in `CURRENT_TIMESTAMP(0)`.
    default_in_seconds: bool,
    on_update: Option<Declared<u8>>,
    extra: Option<Declared<String>>,
    generated: Option<Declared<String>>,
    check: Option<Declared<String>>,
    srid: Option<Declared<u32>>,
    auto: Option<SourceSpan>,
    null: Option<SourceSpan>,
    not_null: Option<SourceSpan>,
    unsigned: Option<SourceSpan>,
    zerofill: Option<SourceSpan>,
    invisible: Option<SourceSpan>,
    stored: Option<SourceSpan>,
    embed: Option<SourceSpan>,
    skip: Option<SourceSpan>,
    indexes: Vec<IndexSyntax>,
    references: Vec<ReferenceSyntax>,
}

impl Attributes {
    fn read(module: ModuleId, field: &syn::Field, problems: &mut Vec<Problem>) -> Self {
        let mut declared = Self::default();
        for item in attribute_items(module, &field.attrs, Target::Field, problems) {
            declared.read_item(&item, problems);
        }
        declared
    }

    fn read_item(&mut self, item: &Item, problems: &mut Vec<Problem>) {
        if let Some(kind) = index::kind(&item.name) {
            // An index is large, and a field rarely has two.
            self.indexes.reserve_exact(1);
            self.indexes.push(IndexSyntax::on_field(item, kind, problems));
            return;
        }
        match &*item.name {
            "name" => self.name = item.text(problems),
            "rename_from" => self.rename_from = item.text(problems),
            "comment" => self.comment = item.text(problems),
            "charset" => self.charset = item.text(problems),
            "collation" => self.collation = item.text(problems),
            "type" => self.ty = item.text(problems),
            "default" => {
                self.default = default(item, problems);
                let sql = item.text(&mut Vec::new());
                self.default_in_seconds = sql.is_some_and(|sql| sql.value.contains("(0)"));
            }
            "on_update" => {
                self.on_update = item.text(problems).and_then(|declared| {
                    let value = sql::on_update(&declared, problems)?;
                    Some(Declared { value, place: declared.place })
                });
            }
            "extra" => self.extra = item.text(problems),
            "generated" => self.generated = expression(item, problems),
            "check" => self.check = expression(item, problems),
            "srid" => self.srid = item.number(problems),
            "auto" => self.auto = item.flag(problems),
            "null" => self.null = item.flag(problems),
            "not_null" => self.not_null = item.flag(problems),
            "unsigned" => self.unsigned = item.flag(problems),
            "zerofill" => self.zerofill = item.flag(problems),
            "invisible" => self.invisible = item.flag(problems),
            "stored" => self.stored = item.flag(problems),
            "embed" => self.embed = item.flag(problems),
            "skip" => self.skip = item.flag(problems),
            "references" => self.references.extend(ReferenceSyntax::references(item, problems)),
            "fk" => self.references.extend(ReferenceSyntax::fk(item, problems)),
            _ => {}
        }
    }

    /// Returns the location of an attribute that only applies to a column, if there is one.
    fn declares_column(&self) -> Option<SourceSpan> {
        let texts = [
            &self.name,
            &self.rename_from,
            &self.comment,
            &self.charset,
            &self.collation,
            &self.ty,
            &self.extra,
            &self.generated,
            &self.check,
        ];
        let flags = [
            self.auto,
            self.null,
            self.not_null,
            self.unsigned,
            self.zerofill,
            self.invisible,
            self.stored,
        ];
        let others = [
            self.default.as_ref().map(|declared| declared.place),
            self.on_update.as_ref().map(|declared| declared.place),
            self.srid.as_ref().map(|declared| declared.place),
            self.indexes.first().map(|index| index.place),
            self.references.first().map(|reference| reference.place),
        ];
        let texts = texts.into_iter().flatten().map(|declared| declared.place);
        texts.chain(flags.into_iter().flatten()).chain(others.into_iter().flatten()).next()
    }
}

/// Parses `default = "'jack'"`, `default = 0`, `default = -1.5` or `default = true`.
fn default(item: &Item, problems: &mut Vec<Problem>) -> Option<Declared<Option<DefaultValue>>> {
    let place = item.value_place();
    let Value::Assigned(tokens) = &item.value else {
        item.refuse("takes a value", "write `default = 0` or `default = \"'jack'\"`", problems);
        return None;
    };
    if let Some(declared) = text(item.place.module, tokens) {
        let value = sql::default(&declared, problems)?;
        return Some(Declared { value, place });
    }
    let literal = |token: &TokenTree| match token {
        TokenTree::Literal(literal) => match Lit::new(literal.clone()) {
            Lit::Int(number) if number.suffix().is_empty() => {
                Some(number.base10_digits().to_owned())
            }
            Lit::Float(number) if number.suffix().is_empty() => {
                Some(number.base10_digits().to_owned())
            }
            _ => None,
        },
        TokenTree::Ident(word) if word == "true" => Some("1".to_owned()),
        TokenTree::Ident(word) if word == "false" => Some("0".to_owned()),
        _ => None,
    };
    let value = match &tokens[..] {
        [TokenTree::Punct(minus), number @ TokenTree::Literal(_)] if minus.as_char() == '-' => {
            literal(number).map(|number| format!("-{number}"))
        }
        [only] => literal(only),
        _ => None,
    };
    if value.is_none() {
        let help = "write a number, `true`, `false`, or SQL in quotes: `default = \"'jack'\"`";
        item.refuse("takes a value", help, problems);
    }
    Some(Declared { value: Some(DefaultValue::Literal(value?)), place })
}

fn expression(item: &Item, problems: &mut Vec<Problem>) -> Option<Declared<String>> {
    let declared = item.text(problems)?;
    let value = sql::expression(&declared, problems)?;
    Some(Declared { value, place: declared.place })
}

/// Parses a field. `rule` is the struct's `#[sqlx(rename_all)]`. Returns `None` if the field adds
/// no column.
pub(super) fn read(
    module: ModuleId,
    field: &syn::Field,
    rule: Option<RenameRule>,
    problems: &mut Vec<Problem>,
) -> Option<MemberSyntax> {
    let ident = field.ident.as_ref()?;
    let place = SourceSpan::new(module, ident.span());
    let ident = ident_text(ident);
    let sqlx = sqlx::child(&field.attrs);
    let declared = Attributes::read(module, field, problems);
    if declared.skip.is_some() || sqlx.skip {
        return None;
    }
    if let Some(place) = declared.embed.or(sqlx.flatten.then_some(place)) {
        if let Some(column) = declared.declares_column() {
            problems.push(
                Problem::error(
                    column,
                    format!("`{ident}` is embedded and can't have column attributes"),
                )
                .help("move the attribute to a field of the embedded struct"),
            );
        }
        let value = match &field.ty {
            Type::Path(path) if path.qself.is_none() => segments_of(&path.path),
            _ => Vec::new(),
        };
        let path = Declared { value, place: types::place_of(module, &field.ty) };
        return Some(MemberSyntax::Embed(path, place));
    }
    let name = name(&ident, place, &declared, &sqlx, rule, problems);
    let ty_place = match &declared.ty {
        Some(ty) => ty.place,
        None => types::place_of(module, &field.ty),
    };
    let (docs, is_json) = (docs(&field.attrs), sqlx.json);
    let syntax = FieldSyntax { ident, name, declared, ty_place, docs, is_json };
    Some(match TypeSyntax::read(module, sqlx.try_from.as_ref().unwrap_or(&field.ty)) {
        // Fields of built-in types have the same column in every mapping.
        TypeSyntax::Known(rust) => {
            MemberSyntax::Column(syntax.finish(rust, Mapping::Narrow, problems))
        }
        ty => MemberSyntax::Unresolved(Box::new(syntax), ty),
    })
}

/// A field that lacks only its resolved Rust type.
pub(super) struct FieldSyntax {
    ident: String,
    name: Declared<String>,
    declared: Attributes,
    ty_place: SourceSpan,
    docs: String,
    is_json: bool,
}

impl FieldSyntax {
    /// Whether the column's type follows from the Rust type.
    pub(super) fn needs_column_type(&self) -> bool {
        self.declared.ty.is_none() && !self.is_json
    }

    pub(super) fn finish(
        self,
        rust: RustType,
        mapping: Mapping,
        problems: &mut Vec<Problem>,
    ) -> Box<Field> {
        let Self { ident, name, declared, ty_place, docs, is_json } = self;
        let ty = match &declared.ty {
            Some(ty) => sql::column_type(ty, problems),
            None if is_json => Some(ColumnType::Json),
            None => rust.column.map_err(|problem| problems.push(*problem)).ok(),
        };
        // A rejected type gets a placeholder, which later checks skip.
        let mut column = Column::new(name.value, ty.unwrap_or(ColumnType::Other(String::new())));
        column.nullable = (rust.nullable || declared.null.is_some()) && declared.not_null.is_none();
        let at = |place: Option<SourceSpan>| place.unwrap_or(name.place);
        let mut places = ColumnSpans {
            name: name.place,
            ty: ty_place,
            default: at(declared.default.as_ref().map(|declared| declared.place)),
            auto: at(declared.auto),
            on_update: at(declared.on_update.as_ref().map(|declared| declared.place)),
            renamed_from: at(declared.rename_from.as_ref().map(|declared| declared.place)),
            comment: at(declared.comment.as_ref().map(|declared| declared.place)),
        };
        fill(&mut column, &declared, problems);
        let mut check = declared.check;
        if let Some(extra) = &declared.extra {
            add_extra(&mut column, &mut places, &mut check, extra, problems);
        }
        if mapping == Mapping::Wide {
            follow_precision(&mut column, declared.default_in_seconds);
        }
        if column.comment.is_empty() && declared.comment.is_none() {
            column.comment = docs;
        }
        let (indexes, references) = (declared.indexes, declared.references);
        Box::new(Field { ident, column, places, indexes, references, check })
    }
}

/// Gives `CURRENT_TIMESTAMP` without a precision that of its column.
fn follow_precision(column: &mut Column, default_in_seconds: bool) {
    let (ColumnType::DateTime(digits) | ColumnType::Timestamp(digits)) = column.ty else { return };
    if column.default == Some(DefaultValue::CurrentTimestamp(0)) && !default_in_seconds {
        column.default = Some(DefaultValue::CurrentTimestamp(digits));
    }
    if column.on_update == Some(0) {
        column.on_update = Some(digits);
    }
}

/// Determines the column name and checks that sqlx uses the same name.
fn name(
    ident: &str,
    place: SourceSpan,
    declared: &Attributes,
    sqlx: &sqlx::Child,
    rule: Option<RenameRule>,
    problems: &mut Vec<Problem>,
) -> Declared<String> {
    let renamed = match (&sqlx.rename, rule) {
        (Some((name, span)), _) => {
            Some(Declared { value: name.clone(), place: SourceSpan::new(place.module, *span) })
        }
        (None, Some(rule)) => Some(Declared { value: rule.apply(ident), place }),
        (None, None) => None,
    };
    if let (Some(name), Some(renamed)) = (&declared.name, &renamed)
        && name.value != renamed.value
    {
        let message =
            format!("sqlx looks for a column `{}`, not for `{}`", renamed.value, name.value);
        problems.push(Problem::error(name.place, message).also(renamed.place, "sqlx's name").help(
            format!("remove this attribute and write `#[sqlx(rename = \"{}\")]`", name.value),
        ));
    }
    declared
        .name
        .clone()
        .or(renamed)
        .unwrap_or_else(|| Declared { value: column_name(ident), place })
}

/// Applies the declared attributes to the column.
fn fill(column: &mut Column, declared: &Attributes, problems: &mut Vec<Problem>) {
    let name = &column.name;
    let mut refuse = |place: SourceSpan, message: String, help: &str| {
        problems.push(Problem::error(place, message).help(help));
    };
    if let (Some(null), Some(_)) = (declared.null, declared.not_null) {
        refuse(null, format!("`{name}` has both `null` and `not_null`"), "keep one of the two");
    }
    for (place, is_zerofill) in [(declared.unsigned, false), (declared.zerofill, true)] {
        let Some(place) = place else { continue };
        if !make_unsigned(&mut column.ty, is_zerofill) {
            refuse(place, format!("`{name}` is not numeric"), "remove this attribute");
        }
    }
    for text in [&declared.charset, &declared.collation].into_iter().flatten() {
        if !column.ty.has_charset() && !is_refused(&column.ty) {
            refuse(
                text.place,
                format!("`{name}` is not a text column and has no charset"),
                "remove this attribute",
            );
        }
    }
    if let Some(srid) = &declared.srid
        && !matches!(column.ty, ColumnType::Geometry(_))
        && !is_refused(&column.ty)
    {
        refuse(
            srid.place,
            format!("`{name}` is not a geometry column"),
            "give it a type such as `point`",
        );
    }
    if let (Some(stored), None) = (declared.stored, &declared.generated) {
        refuse(stored, format!("`{name}` isn't computed"), "write `generated = \"…\"` beside it");
    }
    let text = |declared: &Option<Declared<String>>| {
        declared.as_ref().map(|declared| declared.value.clone())
    };
    column.renamed_from = text(&declared.rename_from);
    column.charset = text(&declared.charset);
    column.collation = text(&declared.collation);
    column.comment = text(&declared.comment).unwrap_or_default();
    column.auto_increment = declared.auto.is_some();
    column.invisible = declared.invisible.is_some();
    column.srid = declared.srid.as_ref().map(|declared| declared.value);
    column.on_update = declared.on_update.as_ref().map(|declared| declared.value);
    let stored = declared.stored.is_some();
    column.generated = text(&declared.generated).map(|expression| Generated { expression, stored });
    if let Some(default) = &declared.default {
        column.default = default.value.clone();
        if default.value.is_none() && !column.nullable {
            let help = "make the field an `Option`, or give another default";
            refuse(default.place, format!("`{name}` is not nullable"), help);
        }
    }
}

/// Makes a numeric type `UNSIGNED` and, with `fill`, `ZEROFILL`. Returns `false` for other types.
fn make_unsigned(ty: &mut ColumnType, fill: bool) -> bool {
    match ty {
        ColumnType::Integer { unsigned, zerofill, .. }
        | ColumnType::Decimal { unsigned, zerofill, .. }
        | ColumnType::Float { unsigned, zerofill, .. } => {
            *unsigned = true;
            *zerofill |= fill;
            true
        }
        other => is_refused(other),
    }
}

/// Applies the clauses of `extra`. A clause that another attribute already sets is an error.
fn add_extra(
    column: &mut Column,
    places: &mut ColumnSpans,
    check: &mut Option<Declared<String>>,
    declared: &Declared<String>,
    problems: &mut Vec<Problem>,
) {
    if is_refused(&column.ty) {
        return;
    }
    let Some((extra, condition)) = sql::extra(declared, column, problems) else { return };
    let mut twice = Vec::new();
    let mut add = |what, is_said: bool, was_said: bool| {
        if is_said && was_said {
            twice.push(what);
        }
        is_said && !was_said
    };
    if add("default", extra.default.is_some(), column.default.is_some()) {
        (column.default, places.default) = (extra.default, declared.place);
    }
    if add("on_update", extra.on_update.is_some(), column.on_update.is_some()) {
        (column.on_update, places.on_update) = (extra.on_update, declared.place);
    }
    if add("comment", !extra.comment.is_empty(), !column.comment.is_empty()) {
        (column.comment, places.comment) = (extra.comment, declared.place);
    }
    if add("charset", extra.charset.is_some(), column.charset.is_some()) {
        column.charset = extra.charset;
    }
    if add("collation", extra.collation.is_some(), column.collation.is_some()) {
        column.collation = extra.collation;
    }
    if add("generated", extra.generated.is_some(), column.generated.is_some()) {
        column.generated = extra.generated;
    }
    if add("srid", extra.srid.is_some(), column.srid.is_some()) {
        column.srid = extra.srid;
    }
    if add("check", condition.is_some(), check.is_some()) {
        *check = condition.map(|value| Declared { value, place: declared.place });
    }
    if extra.auto_increment {
        (column.auto_increment, places.auto) = (true, declared.place);
    }
    column.invisible |= extra.invisible;
    column.nullable &= extra.nullable;
    for what in twice {
        problems.push(
            Problem::error(declared.place, format!("`extra` and `{what}` set the same option"))
                .help("keep one of the two"),
        );
    }
}
