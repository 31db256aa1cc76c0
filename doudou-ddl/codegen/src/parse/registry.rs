//! Looks up the items of `#[dd(…)]` in their table.

use doudou_build::syntax::ModuleId;
use doudou_build::syntax::attribute_table::{markdown, misplaced, suggest};
use doudou_build::syntax::closest;
pub use doudou_build::syntax::table_attributes::{ATTRIBUTES, AttributeSpec, Target};
use syn::spanned::Spanned;
use syn::{Attribute, Meta};

use super::problem::{Problem, SourceSpan};
use super::syntax::{Item, items, metas};

/// The table of all items as Markdown, for the documentation.
#[must_use]
pub fn attributes_table() -> String {
    markdown(ATTRIBUTES, "| `#[dd(…)]` | on | what it does |")
}

/// Returns the items of all `#[dd(…)]` attributes. Misplaced items are reported and omitted.
pub(super) fn attribute_items(
    module: ModuleId,
    attributes: &[Attribute],
    target: Target,
    problems: &mut Vec<Problem>,
) -> Vec<Item> {
    let mut all: Vec<Item> = Vec::new();
    for meta in metas(attributes) {
        if !meta.path().is_ident("dd") {
            continue;
        }
        let Meta::List(list) = &*meta else {
            let problem = Problem::error(SourceSpan::new(module, meta.span()), "this says nothing");
            problems.push(problem.help("write `#[dd(…)]`"));
            continue;
        };
        for item in items(module, list.tokens.clone(), problems) {
            let Some(spec) = lookup(&item, target, problems) else { continue };
            if let Some(first) = all.iter().find(|first| first.name == item.name && !spec.repeats) {
                problems.push(
                    Problem::error(item.place, format!("`{}` is given twice", item.name))
                        .also(first.place, "first here"),
                );
                continue;
            }
            all.push(item);
        }
    }
    all
}

/// Looks up an attribute. Reports it if it is unknown or not allowed on `target`.
fn lookup(
    item: &Item,
    target: Target,
    problems: &mut Vec<Problem>,
) -> Option<&'static AttributeSpec> {
    let Some(spec) = ATTRIBUTES.iter().find(|spec| spec.name == item.name) else {
        let meant = suggest(ATTRIBUTES, &item.name, &target);
        let message = format!("unknown attribute `{}`", item.name);
        problems.push(Problem::error(item.place, message).meant(meant, ""));
        return None;
    };
    let Some(message) = misplaced(spec, spec.name, &target) else { return Some(spec) };
    problems.push(Problem::error(item.place, message));
    None
}

/// Reports an unknown option. The options in `elsewhere` are invalid here and aren't suggested.
pub(super) fn unknown_option(
    item: &str,
    option: &Item,
    elsewhere: &[&str],
    problems: &mut Vec<Problem>,
) {
    let spec = ATTRIBUTES.iter().find(|spec| spec.name == item);
    let mut options: Vec<&str> = spec.map_or_default(|spec| spec.options.to_vec());
    options.retain(|option| !elsewhere.contains(option));

    let meant = closest(&option.name, options.iter().copied());
    let known = options.iter().map(|option| format!("`{option}`")).collect::<Vec<_>>().join(", ");
    problems.push(
        Problem::error(option.place, format!("`{item}` has no option `{}`", option.name))
            .meant(meant, &format!("it has {known}")),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attribute_names_are_unique() {
        for (i, spec) in ATTRIBUTES.iter().enumerate() {
            assert!(ATTRIBUTES[..i].iter().all(|other| other.name != spec.name), "{}", spec.name);
            assert!(spec.form.contains(spec.name), "{}", spec.name);
        }
    }

    #[test]
    fn the_table_has_one_row_per_attribute() {
        assert_eq!(attributes_table().lines().count(), ATTRIBUTES.len() + 2);
    }
}
