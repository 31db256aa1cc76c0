use super::*;
use crate::naming::{Case, Naming};
use crate::plan::{Options, Plan};

/// Reads `b<a c` as `b`, renamed from `a`, and `c`.
fn declared(text: &str) -> Vec<Name<'_>> {
    let name = |word| match str::split_once(word, '<') {
        Some((name, old)) => Name { name, renamed_from: Some(old) },
        None => Name { name: word, renamed_from: None },
    };
    text.split_whitespace().map(name).collect()
}

fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}

fn shown(renames: &[Rename]) -> String {
    renames
        .iter()
        .map(|rename| format!("{}>{}", rename.from, rename.to))
        .collect::<Vec<_>>()
        .join(" ")
}

fn columns(fields: &str, existing: &str) -> Option<Columns> {
    Columns::pair("t", &declared(fields), &words(existing), Case::Insensitive, |_, _| false).ok()
}

#[test]
fn tables_and_columns_are_renamed_by_the_same_rules() {
    for (fields, existing, renames) in [
        ("b<a", "a", "a>b"),
        ("b<a", "b", ""),
        ("b<a", "a b", ""),
        ("b<a a", "a", "a>b"),
        ("b<A", "a", "a>b"),
        ("b<a c<b", "a b", "b>c a>b"),
        ("b<a c<b", "b c", ""),
        ("b<a c<b", "a", "a>b"),
        ("b<a c<a", "a", "a>b"),
        ("a<a", "a", ""),
    ] {
        let tables = Tables::pair(&declared(fields), &words(existing), Case::Insensitive);
        assert_eq!(shown(&tables.renames), renames, "{fields} on {existing}");
        assert_eq!(shown(&columns(fields, existing).unwrap().steps("_")), renames);
    }
}

#[test]
fn a_rename_waits_until_its_new_name_is_free_by_the_rule_for_case() {
    let structs = declared("b<a c<b x<c Ä<d E<f");
    let existing = words("a b c ä d e f");
    let renames = |case| shown(&Tables::pair(&structs, &existing, case).renames);
    assert_eq!(renames(Case::Sensitive), "c>x b>c a>b d>Ä f>E");
    assert_eq!(renames(Case::AsciiInsensitive), "c>x b>c a>b d>Ä");
    assert_eq!(renames(Case::Insensitive), "c>x b>c a>b");
}

#[test]
fn a_swap_is_detected_by_order_or_by_definition() {
    let steps =
        |fields, existing| columns(fields, existing).map(|paired| shown(&paired.steps("_")));
    assert_eq!(steps("b<a a<b", "a b").unwrap(), "a>_ b>a _>b");
    assert_eq!(steps("b<a a<b", "b a").unwrap(), "");
    assert_eq!(steps("a<b c b<a", "c a b"), None);
    let by_type = |differs: fn(usize, usize) -> bool| {
        Columns::pair("t", &declared("a<b b<a"), &words("a b"), Case::Sensitive, differs).unwrap()
    };
    assert_eq!(by_type(|new, old| new == old).sources, [Some(1), Some(0)]);
    assert_eq!(by_type(|new, old| new != old).kept.len(), 1);
}

#[test]
fn a_change_of_case_is_reported_once() {
    for fields in ["Name", "Name<name"] {
        assert_eq!(shown(&columns(fields, "name").unwrap().respelled), "name>Name");
        assert_eq!(shown(&columns(fields, "Name").unwrap().respelled), "");
    }
}

/// Covers every choice of `rename_from` for three fields, on every subset of four names.
#[test]
fn steps_use_free_names_and_lead_to_the_sources() {
    const NAMES: [&str; 4] = ["a", "b", "c", "d"];
    for choice in 0..125 * 16 {
        let field = |at: usize| Name {
            name: NAMES[at],
            renamed_from: NAMES.get(choice / 16 / 5_usize.pow(at as u32) % 5).copied(),
        };
        let fields = [0, 1, 2].map(field);
        let existing: Vec<_> =
            (0..4).filter(|at| choice >> at & 1 == 1).map(|at| NAMES[at]).collect();
        let differs = |new: usize, old: usize| fields[new].name == existing[old];
        let paired = Columns::pair("t", &fields, &existing, Case::Sensitive, differs).unwrap();
        let mut names: Vec<String> = existing.iter().map(|name| (*name).to_owned()).collect();
        for Rename { from, to } in paired.steps("_") {
            assert!(!names.contains(&to), "{fields:?} on {existing:?}");
            *names.iter_mut().find(|name| **name == from).unwrap() = to;
        }
        let found = fields.map(|field| names.iter().position(|name| name == field.name));
        assert_eq!(paired.sources, found, "{fields:?} on {existing:?}");
        assert_eq!(paired.undeclared.len() + found.iter().flatten().count(), names.len());
    }
}

#[test]
fn only_the_members_of_a_cycle_count_as_swapped() {
    let tables =
        Tables::pair(&declared("a<b b<c c<b d<c e<f f<g x<y y<z z<x"), &[], Case::Sensitive);
    let mut plan = Plan::default();
    tables.report_swaps(&mut plan, &mut Vec::new());
    assert_eq!(plan.kept.into_iter().map(|kept| kept.table).collect::<String>(), "bcxyz");
}

#[test]
fn pruning_spares_unmanaged_tables_and_refuses_a_blocked_rename() {
    let tables = Tables::pair(&declared("b<a"), &words("a b old other"), Case::Sensitive);
    let run = |prune| {
        let mut kept = Vec::new();
        let mut conflicts = Vec::new();
        let options = Options { prune, ..Options::default() };
        (
            tables.prune(
                |at| at < 3,
                &Naming::flat(Case::Sensitive),
                &options,
                &mut kept,
                &mut conflicts,
            ),
            kept.len(),
            conflicts.len(),
        )
    };
    assert_eq!(run(false), (vec![], 2, 0));
    assert_eq!(run(true), (vec![2], 0, 1));
}
