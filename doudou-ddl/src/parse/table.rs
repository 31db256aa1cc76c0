//! Assembles tables from parsed structs.

use std::collections::BTreeMap;
use std::sync::Arc;

use doudou_build::syntax::{ItemId, closest};

use super::field::{ColumnSpans, Field, Member};
use super::index::{IndexSyntax, KeySyntax, PartSyntax};
use super::names::{snake_case, with_prefix};
use super::problem::{Declared, Problem, SourceSpan};
use super::reader::{Gaps, Reader, Struct};
use super::reference::{ReferenceSyntax, Target};
use super::unnamed;
use crate::model::names::index_name;
use crate::model::{Check, ForeignKey, Index, IndexKey, IndexKind, IndexPart, Table, same_name};
use doudou_schema::parallel;

/// A table with the source locations of its parts.
#[derive(Debug)]
pub(super) struct Draft {
    pub(super) table: Table,
    /// The struct's name.
    pub(super) ident: String,
    pub(super) place: SourceSpan,
    /// The span that determines the table name.
    pub(super) name: SourceSpan,
    pub(super) renamed_from: Option<SourceSpan>,
    pub(super) comment: SourceSpan,
    /// The identifiers of the fields, one for each column.
    pub(super) idents: Vec<String>,
    pub(super) columns: Vec<ColumnSpans>,
    pub(super) primary_key: Option<IndexSpans>,
    pub(super) indexes: Vec<IndexSpans>,
    pub(super) foreign_keys: Vec<ForeignKeySpans>,
    pub(super) checks: Vec<SourceSpan>,
    pub(super) gaps: Gaps,
}

/// Source locations of an index declaration.
#[derive(Debug)]
pub(super) struct IndexSpans {
    pub(super) whole: SourceSpan,
    /// Whether the struct states the name.
    pub(super) is_named: bool,
    pub(super) name: SourceSpan,
    pub(super) parts: Vec<SourceSpan>,
}

/// Source locations of a foreign key declaration.
#[derive(Debug)]
pub(super) struct ForeignKeySpans {
    /// Whether the struct states the name.
    pub(super) is_named: bool,
    pub(super) name: SourceSpan,
    pub(super) target: SourceSpan,
    pub(super) on_delete: Option<SourceSpan>,
    pub(super) on_update: Option<SourceSpan>,
}

/// A field, identified by its struct and its index there. The struct may be an embedded one.
type FieldOf = (Arc<Struct>, usize);

fn field_of((structure, at): &FieldOf) -> Option<&Field> {
    match structure.members.get(*at) {
        Some(Member::Column(field)) => Some(field),
        _ => None,
    }
}

/// The positions of the drafts, by struct and by table name.
struct Positions {
    structs: BTreeMap<ItemId, usize>,
    tables: BTreeMap<String, usize>,
}

/// Builds a table for each struct.
pub(super) fn assemble(
    reader: &mut Reader,
    structs: &[(ItemId, Arc<Struct>)],
    prefix: &str,
) -> Vec<Draft> {
    let flat = structs.iter().map(|(id, it)| {
        let mut gaps = Gaps::None;
        (it, flatten(reader, it, &mut vec![*id], &mut gaps), gaps)
    });
    let flat: Vec<_> = flat.collect();
    let drafted = parallel::map(&flat, |(structure, own, gaps)| {
        let mut problems = Vec::new();
        (draft(structure, own, prefix, *gaps, &mut problems), problems)
    });
    let (mut drafts, problems): (Vec<_>, Vec<_>) = drafted.into_iter().unzip();
    reader.problems.extend(problems.into_iter().flatten());
    let names = Positions {
        structs: structs.iter().enumerate().map(|(at, (id, _))| (*id, at)).collect(),
        tables: drafts
            .iter()
            .enumerate()
            .rev()
            .map(|(at, it)| (it.table.name.clone(), at))
            .collect(),
    };
    for (at, (structure, own, _)) in flat.iter().enumerate() {
        for reference in &structure.settings.foreign_keys {
            let declared = Reference { reference, field: None, is_embedded: false };
            add_foreign_key(reader, &mut drafts, &names, at, &declared, prefix);
        }
        for of in own {
            let Some(field) = field_of(of) else { continue };
            let is_embedded = !Arc::ptr_eq(&of.0, structure);
            for reference in &field.references {
                let declared =
                    Reference { reference, field: Some(&field.column.name), is_embedded };
                add_foreign_key(reader, &mut drafts, &names, at, &declared, prefix);
            }
        }
    }
    unnamed::name_foreign_keys(&mut drafts);
    drafts
}

/// Returns the fields of a struct with embedded structs expanded. A direct field overrides an
/// embedded field of the same column. Adds the gaps of all these structs to `gaps`.
fn flatten(
    reader: &mut Reader,
    structure: &Arc<Struct>,
    around: &mut Vec<ItemId>,
    gaps: &mut Gaps,
) -> Vec<FieldOf> {
    *gaps = structure.gaps.max(*gaps);
    let own: Vec<&str> = structure
        .members
        .iter()
        .filter_map(|member| match member {
            Member::Column(field) => Some(&*field.column.name),
            Member::Embed(..) => None,
        })
        .collect();
    let mut fields = Vec::new();
    for (at, member) in structure.members.iter().enumerate() {
        let Member::Embed(inner, place) = member else {
            fields.push((Arc::clone(structure), at));
            continue;
        };
        if around.contains(inner) {
            let message = format!("`{}` contains itself", structure.ident);
            reader.problems.push(Problem::error(*place, message));
            *gaps = Gaps::Columns;
            continue;
        }
        let Some(embedded) = reader.structure(*inner) else { continue };
        around.push(*inner);
        let inside = flatten(reader, &embedded, around, gaps);
        around.pop();
        fields.extend(inside.into_iter().filter(|inside| {
            field_of(inside)
                .is_some_and(|field| own.iter().all(|own| !same_name(own, &field.column.name)))
        }));
    }
    fields
}

fn draft(
    structure: &Struct,
    fields: &[FieldOf],
    prefix: &str,
    gaps: Gaps,
    problems: &mut Vec<Problem>,
) -> Draft {
    let settings = &structure.settings;
    let fields: Vec<&Field> = fields.iter().filter_map(field_of).collect();
    let place_of =
        |declared: &Option<Declared<String>>| declared.as_ref().map(|declared| declared.place);
    let name = match &settings.name {
        Some(name) => with_prefix(prefix, &name.value),
        None => format!("{prefix}{}", snake_case(&structure.ident)),
    };
    let renamed_from = settings.rename_from.as_ref().map(|from| with_prefix(prefix, &from.value));
    let mut draft = Draft {
        table: Table {
            name,
            renamed_from,
            columns: fields.iter().map(|field| field.column.clone()).collect(),
            options: settings.options.clone(),
            partitioning: settings.partitioning.clone(),
            ..Table::default()
        },
        ident: structure.ident.clone(),
        place: structure.place,
        name: place_of(&settings.name).unwrap_or(structure.place),
        renamed_from: place_of(&settings.rename_from),
        comment: settings.comment.unwrap_or(structure.place),
        idents: fields.iter().map(|field| field.ident.clone()).collect(),
        columns: fields.iter().map(|field| field.places).collect(),
        primary_key: None,
        indexes: Vec::new(),
        foreign_keys: Vec::new(),
        checks: Vec::new(),
        gaps,
    };
    for check in &settings.checks {
        draft.table.checks.push(check.value.clone());
        draft.checks.push(check.place);
    }
    for field in &fields {
        let Some(check) = &field.check else { continue };
        draft.table.checks.push(Check {
            name: None,
            expression: check.value.clone(),
            enforced: true,
            column: Some(field.column.name.clone()),
        });
        draft.checks.push(check.place);
    }
    draft.add_indexes(structure, &fields, problems);
    if !problems.is_empty() {
        draft.gaps = draft.gaps.max(Gaps::Keys);
    }
    unnamed::name_indexes(&mut draft);
    draft
}

/// The field attributes that declare one index, each with its column name.
type Group<'a> = Vec<(&'a IndexSyntax, &'a str)>;

impl Draft {
    fn add_indexes(&mut self, structure: &Struct, fields: &[&Field], problems: &mut Vec<Problem>) {
        for index in &structure.settings.indexes {
            self.add_index(index, &[(index, "")], problems);
        }
        let mut groups: Vec<(IndexKind, String, Group<'_>)> = Vec::new();
        for field in fields {
            for index in &field.indexes {
                let column = &*field.column.name;
                let own = match (index.kind, &index.name) {
                    (IndexKind::Primary, _) => "PRIMARY".to_owned(),
                    (_, Some(name)) => name.value.clone(),
                    (_, None) => index_name([column]),
                };
                let same = groups
                    .iter_mut()
                    .find(|(kind, name, _)| *kind == index.kind && same_name(name, &own));
                match same {
                    Some((_, _, group)) => group.push((index, column)),
                    None => groups.push((index.kind, own, vec![(index, column)])),
                }
            }
        }
        if let Some(index) = &structure.settings.primary_key {
            if let Some((_, _, group)) =
                groups.iter().find(|(kind, ..)| *kind == IndexKind::Primary)
                && let Some((on_field, _)) = group.first()
            {
                problems.push(
                    Problem::error(on_field.place, "the struct names the primary key already")
                        .also(index.place, "here")
                        .help("keep one of the two"),
                );
            }
            self.add_index(index, &[(index, "")], problems);
        }
        for (kind, _, mut parts) in groups {
            if kind == IndexKind::Primary && structure.settings.primary_key.is_some() {
                continue;
            }
            parts.sort_by_key(|(index, _)| index.order);
            let Some((first, _)) = parts.first().copied() else { continue };
            self.add_index(first, &parts, problems);
        }
    }

    /// Merges the declarations of one index and adds it to the table.
    fn add_index(
        &mut self,
        first: &IndexSyntax,
        declared: &[(&IndexSyntax, &str)],
        problems: &mut Vec<Problem>,
    ) {
        let mut parts = Vec::new();
        let mut places = Vec::new();
        for (index, column) in declared {
            for part in &index.parts {
                if let Some(made) = self.part(part, column, problems) {
                    parts.push(made);
                    places.push(part.place);
                }
            }
        }
        let expected: usize = declared.iter().map(|(index, _)| index.parts.len()).sum();
        if parts.is_empty() || parts.len() < expected && self.gaps == Gaps::Columns {
            return;
        }
        let mut one = OneOf { problems };
        let name = one.of(declared.iter().map(|(index, _)| &index.name), same_text);
        let index = Index {
            name: String::new(),
            kind: first.kind,
            method: one
                .of(declared.iter().map(|(index, _)| &index.method), same_text)
                .map(|method| method.value.to_ascii_uppercase()),
            parser: one
                .of(declared.iter().map(|(index, _)| &index.parser), same_text)
                .map(|it| it.value),
            key_block_size: one
                .of(declared.iter().map(|(index, _)| &index.key_block_size), |a, b| a == b)
                .map(|size| size.value),
            comment: one
                .of(declared.iter().map(|(index, _)| &index.comment), same_text)
                .map(|comment| comment.value)
                .unwrap_or_default(),
            invisible: declared.iter().any(|(index, _)| index.invisible.is_some()),
            parts,
        };
        let name_place = name.as_ref().map_or(first.place, |name| name.place);
        let is_named = name.is_some();
        let columns = index.columns().collect::<Vec<_>>();
        let name = match (first.kind, name) {
            (IndexKind::Primary, _) => "PRIMARY".to_owned(),
            (_, Some(name)) => name.value,
            (_, None) => index_name(columns),
        };
        let index = Index { name, ..index };
        let places = IndexSpans { whole: first.place, is_named, name: name_place, parts: places };
        match first.kind {
            IndexKind::Primary => {
                (self.table.primary_key, self.primary_key) = (Some(index), Some(places));
            }
            _ => {
                self.table.indexes.push(index);
                self.indexes.push(places);
            }
        }
    }

    fn part(
        &self,
        part: &PartSyntax,
        column: &str,
        problems: &mut Vec<Problem>,
    ) -> Option<IndexPart> {
        let key = match &part.key {
            KeySyntax::Field => IndexKey::Column(column.to_owned()),
            KeySyntax::Expression(expression) => IndexKey::Expression(expression.clone()),
            KeySyntax::Name(name) => {
                IndexKey::Column(self.find_column(name, part.place, problems)?.to_owned())
            }
        };
        Some(IndexPart { key, prefix: part.prefix, descending: part.descending })
    }

    /// Resolves a column name or a field name to a column name.
    pub(super) fn column_named(&self, name: &str) -> Option<&str> {
        if let Some(column) = self.table.column(name) {
            return Some(&column.name);
        }
        let at = self.idents.iter().position(|ident| ident == name)?;
        self.table.columns.get(at).map(|column| &*column.name)
    }

    fn find_column(
        &self,
        name: &str,
        place: SourceSpan,
        problems: &mut Vec<Problem>,
    ) -> Option<&str> {
        let found = self.column_named(name);
        if found.is_none() && self.gaps < Gaps::Columns {
            let columns = self.table.columns.iter().map(|column| &*column.name);
            problems.push(
                Problem::error(place, format!("`{}` has no column `{name}`", self.table.name))
                    .meant(closest(name, columns), "name a column, or a field of the struct"),
            );
        }
        found
    }
}

fn same_text(one: &str, other: &str) -> bool {
    same_name(one, other)
}

/// Merges an index option that several fields may declare. Their values must agree.
struct OneOf<'a> {
    problems: &'a mut Vec<Problem>,
}

impl OneOf<'_> {
    fn of<'s, T: Clone + std::borrow::Borrow<B> + 's, B: ?Sized>(
        &mut self,
        declared: impl Iterator<Item = &'s Option<Declared<T>>>,
        same: impl Fn(&B, &B) -> bool,
    ) -> Option<Declared<T>> {
        let mut declared = declared.flatten();
        let first = declared.next()?;
        for other in declared.filter(|other| !same(other.value.borrow(), first.value.borrow())) {
            self.problems.push(
                Problem::error(other.place, "the fields of this index give conflicting options")
                    .also(first.place, "the first")
                    .help("set the option on one field only"),
            );
        }
        Some(first.clone())
    }
}

/// A foreign key declaration and the field that carries it.
struct Reference<'a> {
    reference: &'a ReferenceSyntax,
    /// The column of the field, if the attribute is on a field.
    field: Option<&'a str>,
    /// Whether the field belongs to an embedded struct.
    is_embedded: bool,
}

fn add_foreign_key(
    reader: &mut Reader,
    drafts: &mut [Draft],
    names: &Positions,
    at: usize,
    declared: &Reference<'_>,
    prefix: &str,
) {
    let Some(own) = drafts.get(at) else { return };
    let reference = declared.reference;
    let problems = &mut reader.problems;
    let mut columns: Vec<String> = declared.field.map(str::to_owned).into_iter().collect();
    for declared in &reference.columns {
        columns
            .extend(own.find_column(&declared.value, declared.place, problems).map(str::to_owned));
    }
    if columns.len() < reference.columns.len() {
        return;
    }
    let target = match &reference.target {
        Target::Struct(path) => struct_target(reader, names, drafts, path),
        Target::Table(name) if reference.database.is_some() => Some((name.value.clone(), None)),
        Target::Table(name) => table_target(reader, names, drafts, name, prefix),
    };
    let Some((table, found)) = target else { return };
    let found = found.and_then(|found| drafts.get(found));
    let problems = &mut reader.problems;
    let mut references = Vec::new();
    for declared in &reference.references {
        match found {
            Some(other) => references.extend(
                other.find_column(&declared.value, declared.place, problems).map(str::to_owned),
            ),
            None => references.push(declared.value.clone()),
        }
    }
    if references.len() != reference.references.len() {
        return;
    }
    let target_place = match &reference.target {
        Target::Struct(path) => path.place,
        Target::Table(name) => name.place,
    };
    if references.len() != columns.len() {
        let message = format!(
            "{} to {}: both sides of a foreign key need the same number of columns",
            columns.len(),
            references.len()
        );
        problems.push(Problem::error(target_place, message));
        return;
    }
    let mut key = ForeignKey {
        name: String::new(),
        columns,
        database: reference.database.clone(),
        table,
        references,
        on_delete: reference.on_delete.as_ref().map(|declared| declared.value),
        on_update: reference.on_update.as_ref().map(|declared| declared.value),
    };
    key.name = match &reference.name {
        Some(name) => name.value.clone(),
        // Several tables may embed the field, and foreign key names are unique per database.
        None if declared.is_embedded => key.qualified_name(&own.table.name),
        None => key.default_name(),
    };
    let places = ForeignKeySpans {
        is_named: reference.name.is_some(),
        name: reference.name.as_ref().map_or(reference.place, |name| name.place),
        target: target_place,
        on_delete: reference.on_delete.as_ref().map(|declared| declared.place),
        on_update: reference.on_update.as_ref().map(|declared| declared.place),
    };
    if let Some(own) = drafts.get_mut(at) {
        own.table.foreign_keys.push(key);
        own.foreign_keys.push(places);
    }
}

/// Resolves a struct path to its table.
fn struct_target(
    reader: &mut Reader,
    names: &Positions,
    drafts: &[Draft],
    path: &Declared<Vec<String>>,
) -> Option<(String, Option<usize>)> {
    let found = reader.resolve(path.place.module, &path.value);
    if let Some(at) = found.and_then(|id| names.structs.get(&id)) {
        return drafts.get(*at).map(|draft| (draft.table.name.clone(), Some(*at)));
    }
    // The struct may be in a file that couldn't be read, or have an error of its own.
    if reader.modules.broken || found.is_some_and(|id| !reader.reported.insert(id)) {
        return None;
    }
    let name = path.value.join("::");
    let last = path.value.last().map_or("", |last| &**last);
    let meant = reader
        .modules
        .suggestions
        .closest(last, drafts.iter().map(|draft| &*draft.ident))
        .filter(|it| *it != last);
    let message = match found {
        Some(_) => format!("`{name}` is not a table: it doesn't derive `Table`"),
        None => format!("unknown table struct `{name}`"),
    };
    let help = "derive `Table` for it, or name the table in quotes: `references(\"dept\".\"id\")`";
    reader.problems.push(Problem::error(path.place, message).meant(meant, help));
    None
}

/// Resolves a table name. The table must be in the domain unless the name begins with `=`.
fn table_target(
    reader: &mut Reader,
    names: &Positions,
    drafts: &[Draft],
    name: &Declared<String>,
    prefix: &str,
) -> Option<(String, Option<usize>)> {
    let table = with_prefix(prefix, &name.value);
    let found = names.tables.get(&table).copied();
    if found.is_some() || name.value.starts_with('=') || reader.modules.broken {
        return Some((table, found));
    }
    let known = drafts.iter().filter_map(|draft| draft.table.name.strip_prefix(prefix));
    let meant = reader.modules.suggestions.closest(&name.value, known);
    let help = format!(
        "declare it, or write `\"={}\"` for a table that belongs to another program",
        name.value
    );
    reader.problems.push(
        Problem::error(name.place, format!("no struct declares the table `{table}`"))
            .meant(meant, &help),
    );
    None
}
