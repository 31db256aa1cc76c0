//! The map of the overview: which service calls which.

use std::collections::BTreeMap;

use crate::manage::html::Html;

/// The size of a service's box, and the distance from one box to the next, in pixels.
const BOX: (usize, usize) = (190, 34);
const STEP: (usize, usize) = (250, 50);

/// Maximum number of characters in a box.
const LONGEST_NAME: usize = 24;

const ARROW: &str = "<defs><marker id=\"arrow\" viewBox=\"0 0 8 8\" refX=\"8\" refY=\"4\" \
                     markerWidth=\"6\" markerHeight=\"6\" orient=\"auto\">\
                     <path d=\"M0 0L8 4L0 8z\"></path></marker></defs>";

/// Renders pairs of caller and callee, with callers on the left.
pub(super) fn html(edges: &[(String, String)]) -> Html {
    if edges.is_empty() {
        return Html::default();
    }
    let (places, nothing) = (places(edges), Html::default());
    let mut picture = Html::fixed(ARROW);
    for (from, to) in edges.iter().filter(|(from, to)| from != to) {
        let ((x1, y1), (x2, y2)) = (places[&**from], places[&**to]);
        let (x1, y1, y2) = (x1 + BOX.0, y1 + BOX.1 / 2, y2 + BOX.1 / 2);
        let curve = format!("M{x1} {y1}C{} {y1} {} {y2} {x2} {y2}", x1 + 30, x2.saturating_sub(30));
        picture.push(&Html::element(
            "path",
            [("class", &"edge"), ("d", &curve), ("marker-end", &"url(#arrow)")],
            &nothing,
        ));
    }
    for (name, &(x, y)) in &places {
        let bare = name.split_once("://").map_or(*name, |(_, rest)| rest);
        let short: String = bare.chars().take(LONGEST_NAME).collect();
        let mut group = Html::element("title", [], &Html::text(name));
        group.push(&Html::element(
            "rect",
            [("x", &x), ("y", &y), ("width", &BOX.0), ("height", &BOX.1), ("rx", &8)],
            &nothing,
        ));
        let (x, y) = (x + BOX.0 / 2, y + BOX.1 / 2);
        group.push(&Html::element("text", [("x", &x), ("y", &y)], &Html::text(short)));
        picture.push(&Html::element("g", [], &group));
    }
    let width = places.values().map(|(x, _)| x + BOX.0 + 20).max().unwrap_or_default();
    let height = places.values().map(|(_, y)| y + BOX.1 + 1).max().unwrap_or_default();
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
    html
}

/// Returns the corner of each box. A service is one column after the first caller that reaches it.
fn places(edges: &[(String, String)]) -> BTreeMap<&str, (usize, usize)> {
    let is_called = |name: &str| edges.iter().any(|(from, to)| to == name && from != name);
    let mut callers: Vec<&str> = edges.iter().map(|(from, _)| &**from).collect();
    // A service with a caller begins a row only if it is part of a cycle.
    callers.sort_by_key(|name| is_called(name));
    let (mut places, mut heights) = (BTreeMap::new(), BTreeMap::<usize, usize>::new());
    for first in callers {
        let mut queue = std::collections::VecDeque::from([(first, 0)]);
        while let Some((name, column)) = queue.pop_front() {
            if places.contains_key(name) {
                continue;
            }
            let row = heights.entry(column).or_default();
            places.insert(name, (column * STEP.0 + 1, *row * STEP.1 + 1));
            *row += 1;
            let callees = edges.iter().filter(|(from, _)| from == name);
            queue.extend(callees.map(|(_, to)| (&**to, column + 1)));
        }
    }
    places
}
