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

/// The attributes that declare one index, each with the column of its field.
type Group<'a> = Vec<(&'a IndexSyntax, Option<&'a str>)>;

impl Draft {
    pub(super) fn add_indexes(
        &mut self,
        settings: &Settings,
        fields: &[&Field],
        problems: &mut Vec<Problem>,
    ) {
        for index in &settings.indexes {
            self.add_index(&vec![(index, None)], problems);
        }
        let mut groups: Vec<(IndexKind, String, Group<'_>)> = Vec::new();
        for field in fields {
            for syntax in &field.indexes {
                let column = &*field.column.name;
                let index = &syntax.index;
                let own = match index.kind {
                    IndexKind::Primary => String::new(),
                    _ if index.is_named => index.name.clone(),
                    _ => index_name([column]),
                };
                let same = groups
                    .iter_mut()
                    .find(|group| group.0 == index.kind && same_name(&group.1, &own));
                match same {
                    Some((_, _, group)) => group.push((syntax, Some(column))),
                    None => groups.push((index.kind, own, vec![(syntax, Some(column))])),
                }
            }
        }
        if let Some(key) = &settings.primary_key {
            for (_, _, on_fields) in groups.extract_if(.., |group| group.0 == IndexKind::Primary) {
                problems.push(
                    Problem::error(
                        on_fields[0].0.spans.whole,
                        "the struct names the primary key already",
                    )
                    .also(key.spans.whole, "here")
                    .help("keep one of the two"),
                );
            }
            self.add_index(&vec![(key, None)], problems);
        }
        for (_, _, mut group) in groups {
            group.sort_by_key(|(index, _)| index.order);
            self.add_index(&group, problems);
        }
    }

    /// Merges the declarations of one index and adds it to the table.
    fn add_index(&mut self, group: &Group<'_>, problems: &mut Vec<Problem>) {
        let [(first, _), others @ ..] = &group[..] else { return };
        let mut index = first.index.clone();
        let mut spans = first.spans.clone();
        for (other, _) in others {
            merge((&mut index, &spans), other, problems);
            spans.merge(&other.spans);
        }
        let mut places = Vec::new();
        let mut is_whole = true;
        for (syntax, field) in group {
            for declared in &syntax.parts {
                let mut part = declared.part.clone();
                if let IndexKey::Column(name) = &mut part.key {
                    let found = field.map(str::to_owned);
                    let found =
                        found.or_else(|| self.find_column(name, declared.spans.whole, problems));
                    is_whole &= found.is_some();
                    let Some(found) = found else { continue };
                    *name = found;
                }
                index.parts.push(part);
                places.push(declared.spans.clone());
            }
            index.include.extend(self.find_columns(&syntax.include, problems).unwrap_or_default());
        }
        if index.parts.is_empty() || !is_whole && self.gaps == Gaps::Columns {
            return;
        }
        let is_primary = index.kind == IndexKind::Primary;
        if !index.is_named {
            index.name =
                if is_primary { "PRIMARY".to_owned() } else { index_name(index.columns()) };
        }
        if is_primary {
            self.table.primary_key = Some(index);
            self.spans.keys.insert(0, (spans, places));
        } else {
            self.table.indexes.push(index);
            self.spans.keys.push((spans, places));
        }
    }
}

/// Adds the options that another field sets for the index. Values that both set must agree.
fn merge((index, spans): (&mut Index, &Spans), syntax: &IndexSyntax, problems: &mut Vec<Problem>) {
    fn take<T: Clone + Default + PartialEq>(own: &mut T, other: &T) -> bool {
        if *own == T::default() {
            own.clone_from(other);
        }
        own == other || *other == T::default()
    }
    let take_text = |own: &mut Option<String>, other: &Option<String>| {
        take(own, other) || own.iter().zip(other).all(|(a, b)| same_name(a, b))
    };
    let other = &syntax.index;
    let agreements = [
        ("name", take(&mut index.name, &other.name) || same_name(&index.name, &other.name)),
        ("method", take_text(&mut index.method, &other.method)),
        ("parser", take_text(&mut index.parser, &other.parser)),
        ("language", take_text(&mut index.language, &other.language)),
        ("key_block_size", take(&mut index.key_block_size, &other.key_block_size)),
        (
            "comment",
            take(&mut index.comment, &other.comment) || same_name(&index.comment, &other.comment),
        ),
        ("where", take(&mut index.condition, &other.condition)),
        ("options", take(&mut index.options, &other.options)),
        ("deferred", take(&mut index.deferral, &other.deferral)),
    ];
    index.is_named |= other.is_named;
    index.invisible |= other.invisible;
    index.is_constraint |= other.is_constraint;
    index.nulls_not_distinct |= other.nulls_not_distinct;
    for (option, _) in agreements.into_iter().filter(|(_, agrees)| !agrees) {
        problems.push(
            Problem::error(
                syntax.spans.of(option),
                "the fields of this index give conflicting options",
            )
            .also(spans.of(option), "the first")
            .help("set the option on one field only"),
        );
    }
}
