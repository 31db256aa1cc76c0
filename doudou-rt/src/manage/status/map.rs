//! The map of the overview: which service calls which.

use std::collections::{BTreeMap, BTreeSet};

use crate::manage::html::Html;
use crate::recording::cut;

/// The height of a service's box, and the distance from one row to the next, in pixels.
const HEIGHT: usize = 34;
const ROW: usize = 50;

/// The space between two columns, in pixels.
const GAP: usize = 56;

/// The space to the left and to the right of all boxes, in pixels.
const MARGIN: usize = 30;

/// The height of a lane for an arrow below the boxes, in pixels.
const LANE: usize = 11;

/// Maximum number of characters in a box.
const LONGEST_NAME: usize = 21;

/// Maximum number of arrows.
const MAX_EDGES: usize = 100;

const ARROW: &str = "<defs><marker id=\"arrow\" viewBox=\"0 0 8 8\" refX=\"8\" refY=\"4\" \
                     markerWidth=\"6\" markerHeight=\"6\" orient=\"auto\">\
                     <path d=\"M0 0L8 4L0 8z\"></path></marker></defs>";

#[derive(Clone, Copy)]
struct Point {
    x: usize,
    y: usize,
}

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

    let mut height = places.values().map(|place| place.y + HEIGHT + 2).max().unwrap_or_default();
    let mut picture = Html::fixed(ARROW);
    for (from, to) in &edges {
        let start = Point { x: places[from].x + box_width, y: places[from].y + HEIGHT / 2 };
        let end = Point { x: places[to].x, y: places[to].y + HEIGHT / 2 };
        let is_to_next_column = end.x == start.x + GAP;
        let path = if is_to_next_column {
            direct_path(start, end)
        } else {
            // Any other arrow gets a lane of its own below the boxes, so that it crosses none.
            height += LANE;
            path_below_boxes(start, end, height)
        };
        picture.push(&Html::element(
            "path",
            [("class", &"edge"), ("d", &path), ("marker-end", &"url(#arrow)")],
            &Html::element("title", [], &Html::text(format_args!("{from} calls {to}"))),
        ));
    }
    for (name, corner) in &places {
        let content = service_box(name, *corner, box_width);
        picture.push(&Html::element("g", [("data-troubled", &troubled.contains(name))], &content));
    }

    let width = places.values().map(|place| place.x + box_width + MARGIN).max().unwrap_or_default();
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

/// Returns the SVG path of a curve between two neighbouring columns.
fn direct_path(start: Point, end: Point) -> String {
    let Point { x: x1, y: y1 } = start;
    let Point { x: x2, y: y2 } = end;
    let middle = x1.midpoint(x2);
    format!("M{x1} {y1}C{middle} {y1} {middle} {y2} {x2} {y2}")
}

/// Returns an SVG path that goes down, along the bottom of a picture of this `height`, and up.
fn path_below_boxes(start: Point, end: Point, height: usize) -> String {
    let Point { x: x1, y: y1 } = start;
    let Point { x: x2, y: y2 } = end;
    // The distance of the vertical parts from the boxes differs from one lane to the next.
    let turn = 12 + height % 4 * 4;
    let lane_y = height - 2;
    format!("M{x1} {}h{turn}V{lane_y}H{}V{}H{x2}", y1 + 10, x2 - turn, y2 + 10)
}

/// Draws a box with a shortened name, and with the full name as its tooltip.
fn service_box(name: &str, corner: Point, width: usize) -> Html {
    let Point { x, y } = corner;
    let mut html = Html::element("title", [], &Html::text(name));
    html.push(&Html::element(
        "rect",
        [("x", &x), ("y", &y), ("width", &width), ("height", &HEIGHT), ("rx", &8)],
        &Html::default(),
    ));

    let without_scheme = name.split_once("://").map_or(name, |(_, rest)| rest);
    let text = Html::text(cut(without_scheme, LONGEST_NAME));
    let centre = Point { x: x + width / 2, y: y + HEIGHT / 2 };
    html.push(&Html::element("text", [("x", &centre.x), ("y", &centre.y)], &text));
    html
}

/// Returns the top left corner of each box. A service is `step` pixels to the right of its
/// rightmost caller, except in a cycle.
fn places<'a>(edges: &[(&'a str, &'a str)], step: usize) -> BTreeMap<&'a str, Point> {
    let mut unplaced: BTreeSet<&str> = edges.iter().flat_map(|(from, to)| [*from, *to]).collect();
    let mut places = BTreeMap::<&str, Point>::new();
    while let Some(name) =
        unplaced.iter().copied().min_by_key(|name| Priority::of(name, edges, &unplaced))
    {
        let placed_callers = callers(name, edges).filter_map(|caller| places.get(caller));
        let x = placed_callers.map(|caller| caller.x + step).max().unwrap_or(MARGIN);
        let row = places.values().filter(|place| place.x == x).count();
        places.insert(name, Point { x, y: row * ROW + 1 });
        unplaced.remove(name);
    }
    places
}

/// The order in which services get their places. The last two are chosen only to break a cycle.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    AllCallersPlaced,
    HasNoCaller,
    SomeCallersPlaced,
    NoCallerPlaced,
}

impl Priority {
    fn of(name: &str, edges: &[(&str, &str)], unplaced: &BTreeSet<&str>) -> Self {
        let all = callers(name, edges).count();
        let placed = callers(name, edges).filter(|caller| !unplaced.contains(*caller)).count();
        if all == 0 {
            Self::HasNoCaller
        } else if placed == all {
            Self::AllCallersPlaced
        } else if placed > 0 {
            Self::SomeCallersPlaced
        } else {
            Self::NoCallerPlaced
        }
    }
}

/// Returns the other services that call `name`.
fn callers<'a>(name: &str, edges: &[(&'a str, &'a str)]) -> impl Iterator<Item = &'a str> {
    edges.iter().filter(move |(from, to)| *to == name && from != to).map(|(from, _)| *from)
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
            ["clients", "shop", "mail", "x"].map(|name| places(&edges, 100)[name].x / 100),
            [0, 1, 2, 3]
        );
    }
}
