//! The map of the overview: which service calls which.

use std::collections::{BTreeMap, BTreeSet};

use crate::manage::html::Html;
use crate::recording::cut;

/// The height of a service's box, and the distance from one row to the next, in pixels.
const HEIGHT: usize = 34;
const ROW: usize = 50;

/// The space between two columns, in pixels.
const GAP: usize = 56;

/// Maximum number of characters in a box.
const LONGEST_NAME: usize = 21;

/// Maximum number of arrows.
const MAX_EDGES: usize = 100;

const ARROW: &str = "<defs><marker id=\"arrow\" viewBox=\"0 0 8 8\" refX=\"8\" refY=\"4\" \
                     markerWidth=\"6\" markerHeight=\"6\" orient=\"auto\">\
                     <path d=\"M0 0L8 4L0 8z\"></path></marker></defs>";

/// Renders pairs of caller and callee, with callers on the left. `troubled` services are marked.
pub(super) fn html(all: &BTreeSet<(String, String)>, troubled: &[&str]) -> Html {
    let edges: Vec<(&str, &str)> =
        all.iter().take(MAX_EDGES).map(|(from, to)| (&**from, &**to)).collect();
    if edges.is_empty() {
        return Html::default();
    }
    let lengths = edges.iter().flat_map(|(from, to)| [from.len(), to.len()]);
    let box_width = 8 * lengths.max().unwrap_or(0).min(LONGEST_NAME) + 10;
    let places = places(&edges, box_width + GAP);
    let nothing = Html::default();
    let mut height = places.values().map(|(_, y)| y + HEIGHT + 2).max().unwrap_or_default();
    let mut picture = Html::fixed(ARROW);
    for (from, to) in &edges {
        let [(left, y1), (x2, y2)] = [places[from], places[to]].map(|(x, y)| (x, y + HEIGHT / 2));
        let x1 = left + box_width;
        let curve = if x2 == x1 + GAP {
            format!("M{x1} {y1}C{0} {y1} {0} {y2} {x2} {y2}", x1.midpoint(x2))
        } else {
            // Any other arrow gets a lane of its own below the boxes, so that it crosses none.
            height += 11;
            let turn = 12 + height % 4 * 4;
            format!("M{x1} {}h{turn}V{}H{}V{}H{x2}", y1 + 10, height - 2, x2 - turn, y2 + 10)
        };
        picture.push(&Html::element(
            "path",
            [("class", &"edge"), ("d", &curve), ("marker-end", &"url(#arrow)")],
            &Html::element("title", [], &Html::text(format_args!("{from} calls {to}"))),
        ));
    }
    for (name, &(x, y)) in &places {
        let bare = name.split_once("://").map_or(*name, |(_, rest)| rest);
        let short = cut(bare, LONGEST_NAME);
        let mut group = Html::element("title", [], &Html::text(name));
        group.push(&Html::element(
            "rect",
            [("x", &x), ("y", &y), ("width", &box_width), ("height", &HEIGHT), ("rx", &8)],
            &nothing,
        ));
        let x = x + box_width / 2;
        let y = y + HEIGHT / 2;
        group.push(&Html::element("text", [("x", &x), ("y", &y)], &Html::text(short)));
        picture.push(&Html::element("g", [("data-troubled", &troubled.contains(name))], &group));
    }
    let width = places.values().map(|(x, _)| x + box_width + 30).max().unwrap_or_default();
    let label: Vec<String> = edges.iter().map(|(from, to)| format!("{from} calls {to}")).collect();
    let picture = Html::element(
        "svg",
        [
            ("width", &width),
            ("height", &height),
            ("role", &"img"),
            ("aria-label", &label.join("; ")),
        ],
        &picture,
    );
    let mut html = Html::heading("Which service calls which");
    html.push(&Html::element("div", [("class", &"calls"), ("tabindex", &0)], &picture));
    if all.len() > MAX_EDGES {
        html.push(&Html::notes(&[format!("{} more arrows are left out.", all.len() - MAX_EDGES)]));
    }
    html
}

/// Returns the corner of each box. A service is to the right of all its callers, except in a cycle.
fn places<'a>(edges: &[(&'a str, &'a str)], step: usize) -> BTreeMap<&'a str, (usize, usize)> {
    let mut waiting: BTreeSet<&str> = edges.iter().flat_map(|(from, to)| [*from, *to]).collect();
    let mut places = BTreeMap::<&str, (usize, usize)>::new();
    let callers = |name: &'a str| {
        edges.iter().filter(move |(from, to)| *to == name && from != to).map(|(from, _)| *from)
    };
    while let Some(name) = waiting.iter().copied().min_by_key(|name| {
        let open = callers(name).filter(|caller| waiting.contains(caller)).count();
        (open > 0, open == callers(name).count())
    }) {
        let columns = callers(name).filter_map(|caller| Some(places.get(caller)?.0 + step));
        let x = columns.max().unwrap_or(30);
        let row = places.values().filter(|place| place.0 == x).count();
        places.insert(name, (x, row * ROW + 1));
        waiting.remove(name);
    }
    places
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_callee_that_clients_call_too_is_right_of_its_caller() {
        let edges = [
            ("clients", "mail"),
            ("clients", "shop"),
            ("shop", "mail"),
            ("mail", "x"),
            ("x", "mail"),
        ];
        assert_eq!(
            ["clients", "shop", "mail", "x"].map(|name| places(&edges, 100)[name].0 / 100),
            [0, 1, 2, 3]
        );
    }
}
