//! Joins the declarations of a struct and of its fields into indexes.

use doudou_model::declared::names::{index_name, same_name};
use doudou_model::declared::{Index, IndexKey, IndexKind};

use super::draft::Draft;
use super::field::Field;
use super::index::IndexSyntax;
use super::problem::Problem;
use super::reader::Gaps;
use super::settings::Settings;
use super::spans::Spans;

/// One attribute that declares an index, or a part of it.
struct Declaration<'a> {
    syntax: &'a IndexSyntax,
    /// The column of the attribute's field, or `None` for an attribute of the struct.
    column: Option<&'a str>,
}

/// The attributes on fields that together declare one index.
struct Group<'a> {
    kind: IndexKind,
    name: String,
    declarations: Vec<Declaration<'a>>,
}

/// Groups the index attributes of the fields by their kind and name.
fn group_by_index<'a>(fields: &[&'a Field]) -> Vec<Group<'a>> {
    let mut groups: Vec<Group<'a>> = Vec::new();
    for &field in fields {
        let column = &*field.column.name;
        for syntax in &field.indexes {
            let kind = syntax.index.kind;
            let name = match kind {
                // A table has one primary key, so all its attributes belong together.
                IndexKind::Primary => String::new(),
                _ if syntax.index.is_named => syntax.index.name.clone(),
                _ => index_name([column]),
            };

            let declaration = Declaration { syntax, column: Some(column) };
            match groups
                .iter_mut()
                .find(|group| group.kind == kind && same_name(&group.name, &name))
            {
                Some(group) => group.declarations.push(declaration),
                None => groups.push(Group { kind, name, declarations: vec![declaration] }),
            }
        }
    }
    groups
}

impl Draft {
    /// Adds the indexes that the struct declares, and then those that its fields declare.
    pub(super) fn add_indexes(
        &mut self,
        settings: &Settings,
        fields: &[&Field],
        problems: &mut Vec<Problem>,
    ) {
        for syntax in &settings.indexes {
            self.add_index(&[Declaration { syntax, column: None }], problems);
        }

        let mut groups = group_by_index(fields);
        if let Some(key) = &settings.primary_key {
            for on_fields in groups.extract_if(.., |group| group.kind == IndexKind::Primary) {
                let place = on_fields.declarations[0].syntax.spans.whole;
                problems.push(
                    Problem::error(place, "the struct names the primary key already")
                        .also(key.spans.whole, "here")
                        .help("keep one of the two"),
                );
            }
            self.add_index(&[Declaration { syntax: key, column: None }], problems);
        }

        for Group { mut declarations, .. } in groups {
            // The sort is stable, so columns with the same `order` keep the order of their fields.
            declarations.sort_by_key(|declaration| declaration.syntax.order);
            self.add_index(&declarations, problems);
        }
    }

    /// Merges the declarations of one index and adds it to the table.
    fn add_index(&mut self, declarations: &[Declaration<'_>], problems: &mut Vec<Problem>) {
        let [first, others @ ..] = declarations else { return };
        let mut index = first.syntax.index.clone();
        let mut spans = first.syntax.spans.clone();
        for other in others {
            merge(&mut index, &spans, other.syntax, problems);
            spans.merge(&other.syntax.spans);
        }

        let mut part_spans = Vec::new();
        let mut has_unknown_column = false;
        for Declaration { syntax, column } in declarations {
            for declared in &syntax.parts {
                let mut part = declared.part.clone();
                if let IndexKey::Column(name) = &mut part.key {
                    let resolved = match *column {
                        Some(column) => Some(column.to_owned()),
                        None => self.find_column(name, declared.spans.whole, problems),
                    };
                    let Some(resolved) = resolved else {
                        has_unknown_column = true;
                        continue;
                    };
                    *name = resolved;
                }
                index.parts.push(part);
                part_spans.push(declared.spans.clone());
            }
            index.include.extend(self.find_columns(&syntax.include, problems).unwrap_or_default());
        }
        // An unknown column may belong to an embedded struct that is missing.
        if index.parts.is_empty() || (has_unknown_column && self.gaps == Gaps::Columns) {
            return;
        }

        let is_primary = index.kind == IndexKind::Primary;
        if !index.is_named {
            index.name =
                if is_primary { "PRIMARY".to_owned() } else { index_name(index.columns()) };
        }
        // The spans have the order of `Table::keys`, where the primary key comes first.
        if is_primary {
            self.table.primary_key = Some(index);
            self.spans.keys.insert(0, (spans, part_spans));
        } else {
            self.table.indexes.push(index);
            self.spans.keys.push((spans, part_spans));
        }
    }
}

/// Adds the options that another field sets for the index. Values that both set must agree.
fn merge(index: &mut Index, spans: &Spans, syntax: &IndexSyntax, problems: &mut Vec<Problem>) {
    let other = &syntax.index;
    let agreements = [
        ("name", merge_text(&mut index.name, &other.name)),
        ("method", merge_optional_text(&mut index.method, &other.method)),
        ("parser", merge_optional_text(&mut index.parser, &other.parser)),
        ("language", merge_optional_text(&mut index.language, &other.language)),
        ("key_block_size", merge_value(&mut index.key_block_size, &other.key_block_size)),
        ("comment", merge_text(&mut index.comment, &other.comment)),
        ("where", merge_value(&mut index.condition, &other.condition)),
        ("options", merge_value(&mut index.options, &other.options)),
        ("deferred", merge_value(&mut index.deferral, &other.deferral)),
    ];
    // A flag can't conflict: it holds if any field sets it.
    index.is_named |= other.is_named;
    index.invisible |= other.invisible;
    index.is_constraint |= other.is_constraint;
    index.nulls_not_distinct |= other.nulls_not_distinct;

    for (option, agrees) in agreements {
        if !agrees {
            let message = "the fields of this index give conflicting options";
            problems.push(
                Problem::error(syntax.spans.of(option), message)
                    .also(spans.of(option), "the first")
                    .help("set the option on one field only"),
            );
        }
    }
}

/// Sets `own` to `other` if it is unset. Returns `false` if both are set and differ.
fn merge_value<T: Clone + Default + PartialEq>(own: &mut T, other: &T) -> bool {
    if *own == T::default() {
        own.clone_from(other);
    }
    own == other || *other == T::default()
}

/// Like [`merge_value`], but ignores letter case.
fn merge_text(own: &mut String, other: &String) -> bool {
    merge_value(own, other) || same_name(own, other)
}

/// Like [`merge_value`], but ignores letter case.
fn merge_optional_text(own: &mut Option<String>, other: &Option<String>) -> bool {
    merge_value(own, other) || own.iter().zip(other).all(|(own, other)| same_name(own, other))
}
