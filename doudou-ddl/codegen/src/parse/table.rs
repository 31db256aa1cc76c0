//! Assembles tables from parsed structs.

use std::sync::Arc;

use doudou_build::syntax::{ItemId, closest};
use doudou_model::declared::names::same_name;
use doudou_model::declared::{Check, Column, Table, Type};
use doudou_model::parallel;

use super::field::{Field, Member};
use super::names::{snake_case, with_prefix};
use super::problem::{Declared, Problem, SourceSpan};
use super::reader::{Gaps, Reader, Struct};
use super::relations::Relations;
use super::spans::{Spans, TableSpans};
use super::{tenants, unnamed};

/// A table with the source locations of its parts.
#[derive(Debug)]
pub(super) struct Draft {
    pub(super) table: Table,
    /// The struct's name.
    pub(super) ident: String,
    /// The identifiers of the fields, one for each column.
    pub(super) idents: Vec<String>,
    /// [`Field::reads_zero`] for each column.
    pub(super) reads_zero: Vec<Option<bool>>,
    pub(super) spans: TableSpans,
    pub(super) gaps: Gaps,
    /// `shared`.
    pub(super) is_shared: bool,
    /// Whether it is a partition without fields, whose keys name the columns of its parent.
    borrows_columns: bool,
}

/// A field, identified by its struct and its index there. The struct may be an embedded one.
type FieldOf = (Arc<Struct>, usize);

fn field_of((structure, at): &FieldOf) -> Option<&Field> {
    match structure.members.get(*at) {
        Some(Member::Column(field)) => Some(field),
        _ => None,
    }
}

/// Builds a table for each struct.
pub(super) fn assemble(
    reader: &mut Reader,
    structs: &[(ItemId, Arc<Struct>)],
    prefix: &str,
) -> Vec<Draft> {
    let flat = structs.iter().map(|(id, structure)| {
        let mut gaps = Gaps::None;
        (structure, flatten(reader, structure, &mut vec![*id], &mut gaps), gaps)
    });
    let flat: Vec<_> = flat.collect();
    let has_wide_columns = reader.has_wide_columns;
    let distributes_tenants = reader.distributes_tenants;
    let drafted = parallel::map(&flat, |(structure, own, gaps)| {
        let mut problems = Vec::new();
        let mut draft = draft(structure, own, prefix, *gaps, &mut problems);
        draft.table.has_wide_columns = has_wide_columns;
        draft.table.distributes_tenants = distributes_tenants;
        (draft, problems)
    });
    let (mut drafts, problems): (Vec<_>, Vec<_>) = drafted.into_iter().unzip();
    reader.problems.extend(problems.into_iter().flatten());
    let mut relations = Relations::new(reader, structs, &mut drafts, prefix);
    for (at, (structure, own, _)) in flat.iter().enumerate() {
        relations.add_parents(at, &structure.settings);
        for reference in &structure.settings.foreign_keys {
            relations.add_foreign_key(at, reference, None, false);
        }
        for (of, field) in own.iter().filter_map(|of| Some((&of.0, field_of(of)?))) {
            let is_embedded = !Arc::ptr_eq(of, structure);
            for reference in &field.references {
                relations.add_foreign_key(at, reference, Some(&field.column.name), is_embedded);
            }
        }
    }
    unnamed::name_foreign_keys(&mut drafts);
    tenants::add_keys(&mut drafts);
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
    let mut table = settings.table.clone();
    table.name = match &settings.name {
        Some(name) => with_prefix(prefix, name),
        None => format!("{prefix}{}", snake_case(&structure.ident)),
    };
    table.renamed_from = table.renamed_from.map(|from| with_prefix(prefix, &from));
    table.earlier_names.iter_mut().for_each(|name| *name = with_prefix(prefix, name));
    table.columns = fields.iter().map(|field| column(field, prefix)).collect();
    let mut spans = TableSpans {
        table: settings.spans.clone(),
        columns: fields.iter().map(|field| field.spans.clone()).collect(),
        keys: Vec::new(),
        foreign_keys: Vec::new(),
        checks: settings.checks.clone(),
    };
    for field in &fields {
        let Some(Declared { value, place }) = &field.check else { continue };
        let column = Some(field.column.name.clone());
        table.checks.push(Check { expression: value.clone(), column, ..Check::default() });
        spans.checks.push(Spans::new(*place));
    }
    let mut draft = Draft {
        table,
        ident: structure.ident.clone(),
        idents: fields.iter().map(|field| field.ident.clone()).collect(),
        reads_zero: fields.iter().map(|field| field.reads_zero).collect(),
        spans,
        gaps,
        is_shared: settings.is_shared,
        borrows_columns: fields.is_empty() && settings.partition_of.is_some(),
    };
    draft.add_indexes(settings, &fields, problems);
    if !problems.is_empty() {
        draft.gaps = draft.gaps.max(Gaps::Keys);
    }
    if fields.is_empty() && !draft.borrows_columns && gaps < Gaps::Columns {
        let message = format!("`{}` has no columns, so it can't be a table", draft.ident);
        problems.push(Problem::error(structure.place, message).help("give it a field"));
    }
    unnamed::name_indexes(&mut draft.table);
    draft
}

/// Returns a field's column, with the prefix in the name of its enum.
fn column(field: &Field, prefix: &str) -> Column {
    let mut column = field.column.clone();
    let element = match &mut column.ty {
        Type::List(element) => &mut **element,
        other => other,
    };
    if let Type::Enum { name, .. } = element {
        name.name = with_prefix(prefix, &name.name);
    }
    column
}

impl Draft {
    /// Resolves a column name or a field name to a column name.
    fn column_named(&self, name: &str) -> Option<&str> {
        let columns = &self.table.columns;
        let column = (self.table.column(name))
            .or_else(|| columns.iter().find(|column| same_name(&column.name, name)))
            .or_else(|| columns.get(self.idents.iter().position(|ident| ident == name)?));
        column.map(|column| &*column.name)
    }

    /// Like [`column_named`](Self::column_named), and reports an unknown name.
    pub(super) fn find_column(
        &self,
        name: &str,
        place: SourceSpan,
        problems: &mut Vec<Problem>,
    ) -> Option<String> {
        let found = if self.borrows_columns { Some(name) } else { self.column_named(name) };
        if found.is_none() && self.gaps < Gaps::Columns {
            let columns = self.table.columns.iter().map(|column| &*column.name);
            problems.push(
                Problem::error(place, format!("`{}` has no column `{name}`", self.table.name))
                    .meant(closest(name, columns), "name a column, or a field of the struct"),
            );
        }
        found.map(str::to_owned)
    }

    /// Resolves each name. Returns `None` if one is unknown.
    pub(super) fn find_columns(
        &self,
        names: &[Declared<String>],
        problems: &mut Vec<Problem>,
    ) -> Option<Vec<String>> {
        let found =
            names.iter().filter_map(|name| self.find_column(&name.value, name.place, problems));
        Some(found.collect::<Vec<_>>()).filter(|found| found.len() == names.len())
    }
}
