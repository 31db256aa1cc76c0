//! Assembles tables from parsed structs.

use std::sync::Arc;

use doudou_build::syntax::ItemId;
use doudou_model::declared::names::same_name;
use doudou_model::declared::{Check, Column, Table, Type};
use doudou_model::parallel;

use super::draft::Draft;
use super::field::{Field, Member};
use super::names::{snake_case, with_prefix};
use super::problem::{Declared, Problem};
use super::reader::{Gaps, Reader, Struct};
use super::relations::Relations;
use super::spans::{Spans, TableSpans};
use super::{tenants, unnamed};

/// A reference to a field of a table's struct, or of a struct that it embeds.
struct FieldRef {
    /// The struct that declares the field.
    owner: Arc<Struct>,
    /// The field's index among the members of `owner`.
    index: usize,
}

impl FieldRef {
    /// Returns the field, or `None` if the member is no column.
    fn get(&self) -> Option<&Field> {
        match self.owner.members.get(self.index) {
            Some(Member::Column(field)) => Some(field),
            _ => None,
        }
    }
}

/// The struct of a table, with its embedded structs expanded.
struct FlatStruct<'a> {
    structure: &'a Arc<Struct>,
    /// One field per column, in column order.
    fields: Vec<FieldRef>,
    /// The parts that the struct, or one that it embeds, may lack because of errors.
    gaps: Gaps,
}

/// Builds a table for each struct, in the same order. Adds the problems to the reader.
pub(super) fn assemble(
    reader: &mut Reader,
    structs: &[(ItemId, Arc<Struct>)],
    prefix: &str,
) -> Vec<Draft> {
    let mut flat_structs = Vec::with_capacity(structs.len());
    for (id, structure) in structs {
        let mut gaps = Gaps::None;
        let fields = flatten(reader, structure, &mut vec![*id], &mut gaps);
        flat_structs.push(FlatStruct { structure, fields, gaps });
    }

    let wide_columns = reader.wide_columns;
    let distributes_tenants = reader.distributes_tenants;
    let results = parallel::map(&flat_structs, |flat| {
        let mut problems = Vec::new();
        let mut draft = build_draft(flat, prefix, &mut problems);
        draft.table.wide_columns = wide_columns;
        draft.table.distributes_tenants = distributes_tenants;
        (draft, problems)
    });
    let mut drafts = Vec::with_capacity(results.len());
    for (draft, problems) in results {
        drafts.push(draft);
        reader.problems.extend(problems);
    }

    // A table may refer to any other one, so this step needs all drafts.
    let mut relations = Relations::new(reader, structs, &mut drafts, prefix);
    for (position, flat) in flat_structs.iter().enumerate() {
        add_relations(&mut relations, position, flat);
    }

    unnamed::name_foreign_keys(&mut drafts);
    tenants::add_keys(&mut drafts);
    drafts
}

/// Gives the draft at `position` its parent tables, the foreign keys that its struct declares, and
/// then those that its fields declare.
fn add_relations(relations: &mut Relations<'_>, position: usize, flat: &FlatStruct<'_>) {
    let settings = &flat.structure.settings;
    relations.add_parents(position, settings);
    for reference in &settings.foreign_keys {
        relations.add_foreign_key(position, reference, None, false);
    }

    for field_ref in &flat.fields {
        let Some(field) = field_ref.get() else { continue };
        let is_embedded = !Arc::ptr_eq(&field_ref.owner, flat.structure);
        for reference in &field.references {
            relations.add_foreign_key(position, reference, Some(&field.column.name), is_embedded);
        }
    }
}

/// Returns the fields of a struct with embedded structs expanded. A direct field overrides an
/// embedded field of the same column. Adds the gaps of all these structs to `gaps`.
///
/// `enclosing` has this struct and those that embed it, to detect a struct that contains itself.
fn flatten(
    reader: &mut Reader,
    structure: &Arc<Struct>,
    enclosing: &mut Vec<ItemId>,
    gaps: &mut Gaps,
) -> Vec<FieldRef> {
    *gaps = structure.gaps.max(*gaps);
    let direct_columns: Vec<&str> = structure.columns().map(|(_, column)| column).collect();

    let mut fields = Vec::new();
    for (index, member) in structure.members.iter().enumerate() {
        let Member::Embed(embedded_id, place) = member else {
            fields.push(FieldRef { owner: Arc::clone(structure), index });
            continue;
        };
        if enclosing.contains(embedded_id) {
            let message = format!("`{}` contains itself", structure.ident);
            reader.problems.push(Problem::error(*place, message));
            *gaps = Gaps::Columns;
            continue;
        }

        let Some(embedded) = reader.structure(*embedded_id) else { continue };
        enclosing.push(*embedded_id);
        let embedded_fields = flatten(reader, &embedded, enclosing, gaps);
        enclosing.pop();

        for field_ref in embedded_fields {
            let Some(field) = field_ref.get() else { continue };
            let is_overridden =
                direct_columns.iter().any(|direct| same_name(direct, &field.column.name));
            if !is_overridden {
                fields.push(field_ref);
            }
        }
    }
    fields
}

/// Builds the parts of a table that depend on no other table: its columns, checks and indexes.
/// `problems` must be empty at first.
fn build_draft(flat: &FlatStruct<'_>, prefix: &str, problems: &mut Vec<Problem>) -> Draft {
    let structure = flat.structure;
    let settings = &structure.settings;
    let fields: Vec<&Field> = flat.fields.iter().filter_map(FieldRef::get).collect();

    let mut table = prefixed_table(structure, prefix);
    table.columns = fields.iter().map(|field| prefixed_column(field, prefix)).collect();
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
        gaps: flat.gaps,
        is_shared: settings.is_shared,
        borrows_columns: fields.is_empty() && settings.partition_of.is_some(),
    };

    draft.add_indexes(settings, &fields, problems);
    // An index with an error may have been left out. Later checks must not report it as missing.
    if !problems.is_empty() {
        draft.gaps = draft.gaps.max(Gaps::Keys);
    }

    // If an embedded struct is missing, that error explains the lack of columns.
    if fields.is_empty() && !draft.borrows_columns && flat.gaps < Gaps::Columns {
        let message = format!("`{}` has no columns, so it can't be a table", draft.ident);
        problems.push(Problem::error(structure.place, message).help("give it a field"));
    }

    unnamed::name_indexes(&mut draft.table);
    draft
}

/// Returns the table that a struct's own attributes declare, with the prefix in its current and
/// former names. It has no columns yet.
fn prefixed_table(structure: &Struct, prefix: &str) -> Table {
    let settings = &structure.settings;
    let mut table = settings.table.clone();
    table.name = match &settings.name {
        Some(name) => with_prefix(prefix, name),
        None => format!("{prefix}{}", snake_case(&structure.ident)),
    };
    table.renamed_from = table.renamed_from.map(|from| with_prefix(prefix, &from));
    for name in &mut table.earlier_names {
        *name = with_prefix(prefix, name);
    }
    table
}

/// Returns a field's column, with the prefix in the name of its enum.
fn prefixed_column(field: &Field, prefix: &str) -> Column {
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
