//! The cluster diagram: members by group, on one or more rings.

use std::collections::BTreeMap;
use std::f64::consts::{FRAC_PI_2, TAU};
use std::fmt::{Display, Write as _};

use super::super::html::Html;
use super::View;
use super::condition::Condition;
use crate::registry::{Member, Record};

/// Distance between members. An icon is ten units wide.
const STEP: f64 = 15.0;

/// The radius of the smallest of several rings.
const INNERMOST: f64 = 60.0;

/// Minimum radius of a single ring.
const MIN_RADIUS: f64 = 78.0;

/// Maximum number of members on a single ring.
const ONE_RING: usize = 60;

/// Maximum number of members that get labels and connecting lines.
const MAX_LABELLED_MEMBERS: usize = 16;

/// Maximum number of groups that get labels when members have none.
const MAX_LABELLED_GROUPS: usize = 12;

/// How many characters of a name are shown.
const MAX_NAME_LENGTH: usize = 16;

#[derive(Clone, Copy)]
struct Position {
    angle: f64,
    radius: f64,
}

impl Position {
    fn x(self) -> f64 {
        self.angle.cos() * self.radius
    }

    fn y(self) -> f64 {
        self.angle.sin() * self.radius
    }
}

/// The parts of the diagram that get a label.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Labels {
    Members,
    Groups,
    Nothing,
}

impl Labels {
    fn choose(members: usize, groups: usize) -> Self {
        if members <= MAX_LABELLED_MEMBERS {
            Self::Members
        } else if (2..=MAX_LABELLED_GROUPS).contains(&groups) {
            Self::Groups
        } else {
            Self::Nothing
        }
    }
}

pub(super) fn html(view: &View) -> Html {
    let groups = groups(&view.members.all);
    let count = view.members.all.len();
    let labels = Labels::choose(count, groups.len());
    // Leave one empty position per ring between groups.
    let gap = if groups.len() > 1 { rings(count) } else { 0 };
    let (positions, radius) = positions(count + groups.len() * gap);
    // Do not enlarge a single node, and keep the apparent font size constant.
    let extent = radius.max(MIN_RADIUS);
    let font_size = 8.0 * (extent + 30.0) / (MIN_RADIUS + 30.0);

    let mut free_positions = positions.into_iter();
    let mut icons = Html::default();
    let mut texts = Html::default();
    let mut active = Vec::new();
    for (group, members) in &groups {
        let taken: Vec<Position> = free_positions.by_ref().take(members.len()).collect();
        free_positions.by_ref().take(gap).for_each(drop);
        for (member, position) in members.iter().zip(&taken) {
            icons.push(&sign(view, member, group, *position));
            if labels == Labels::Members {
                let below = if groups.len() > 1 { group } else { "" };
                texts.push(&label(&member.name, below, *position, radius + 12.0, font_size));
            }
            if member.state.is_active() {
                active.push((*position, Condition::of(member)));
            }
        }
        if labels == Labels::Groups
            && let (Some(first), Some(last)) = (taken.first(), taken.last())
        {
            let middle = Position { angle: f64::midpoint(first.angle, last.angle), radius };
            texts.push(&label(group, "", middle, radius + 6.0 + font_size, font_size));
        }
    }

    let mut drawing = if labels == Labels::Members { lines(&active) } else { Html::default() };
    drawing.push(&icons);
    let attributes: [(_, &dyn Display); 3] = [
        ("class", &"names"),
        ("font-size", &format_args!("{font_size:.1}")),
        ("aria-hidden", &"true"),
    ];
    drawing.push(&Html::element("g", attributes, &texts));
    section(view, &view_box(extent, labels, font_size), &drawing)
}

/// Returns the `viewBox` around the rings, whose radius is `extent`, with room for the labels.
fn view_box(extent: f64, labels: Labels, font_size: f64) -> String {
    let (half_width, half_height) = match labels {
        Labels::Members | Labels::Groups => (extent + 12.0 * font_size, extent + 3.6 * font_size),
        Labels::Nothing => (extent + 14.0, extent + 14.0),
    };
    let width = 2.0 * half_width;
    let height = 2.0 * half_height;
    format!("{:.0} {:.0} {width:.0} {height:.0}", -half_width, -half_height)
}

/// Wraps the drawing in an `<svg>` element that tells screen readers the member counts.
fn section(view: &View, view_box: &str, drawing: &Html) -> Html {
    let count = view.members.all.len();
    let nodes = if count == 1 { "node" } else { "nodes" };
    let description = format!("{count} {nodes}: {}", view.counts_text());
    let picture = Html::element(
        "svg",
        [("role", &"group"), ("aria-label", &description), ("viewBox", &view_box)],
        drawing,
    );
    Html::element("section", [("class", &"picture")], &picture)
}

/// Groups the members by zone, or by service if there are fewer than two zones.
fn groups(members: &[Member]) -> BTreeMap<&str, Vec<&Member>> {
    let zones = group_by(members, |record| record.zone.as_str());
    if zones.keys().filter(|zone| !zone.is_empty()).count() > 1 {
        return zones;
    }
    group_by(members, |record| record.service.as_str())
}

/// Groups the members by a field of their records. For a member without a record, it is empty.
fn group_by(members: &[Member], field: fn(&Record) -> &str) -> BTreeMap<&str, Vec<&Member>> {
    let mut groups = BTreeMap::<&str, Vec<&Member>>::new();
    for member in members {
        let name = member.record.as_deref().map_or("", field);
        groups.entry(name).or_default().push(member);
    }
    groups
}

/// Returns the number of rings needed for `count` members.
fn rings(count: usize) -> usize {
    if count <= ONE_RING {
        return 1;
    }
    let mut room = 0.0;
    let mut rings = 0;
    while room < count as f64 {
        room += TAU * ring(rings) / STEP;
        rings += 1;
    }
    rings
}

/// The radius of one of several rings.
fn ring(index: usize) -> f64 {
    INNERMOST + index as f64 * STEP
}

/// Returns `count` positions, clockwise from the top, and the outer radius.
fn positions(count: usize) -> (Vec<Position>, f64) {
    let radii: Vec<f64> = match rings(count) {
        1 if count <= 1 => vec![0.0],
        1 => vec![f64::max(MIN_RADIUS, count as f64 * STEP / TAU)],
        several => (0..several).map(ring).collect(),
    };

    let mut unplaced = count;
    let mut remaining_radii: f64 = radii.iter().sum();
    let mut positions = Vec::with_capacity(count);
    for radius in &radii {
        // Each ring takes a share proportional to its radius; the last takes the rest.
        let share = if remaining_radii > *radius { radius / remaining_radii } else { 1.0 };
        let on_ring = (unplaced as f64 * share).round() as usize;
        positions.extend((0..on_ring).map(|index| Position {
            angle: (index as f64 + 0.5) / on_ring as f64 * TAU - FRAC_PI_2,
            radius: *radius,
        }));
        unplaced -= on_ring.min(unplaced);
        remaining_radii -= radius;
    }

    positions.sort_by(|a, b| a.angle.total_cmp(&b.angle).then(a.radius.total_cmp(&b.radius)));
    (positions, radii.last().copied().unwrap_or_default())
}

/// Renders a member's icon, with a tooltip and a link to its documentation.
fn sign(view: &View, member: &Member, group: &str, position: Position) -> Html {
    let condition = Condition::of(member);
    let this = if view.is_this(member) { ", this node" } else { "" };
    let comma = if group.is_empty() { "" } else { ", " };
    let tooltip = format_args!("{}: {}{comma}{group}{this}", member.name, condition.name());
    let mut content = Html::element("title", [], &Html::text(tooltip));
    if view.is_this(member) {
        let ring: [(_, &dyn Display); 2] = [("class", &"ring"), ("r", &"8")];
        content.push(&Html::element("circle", ring, &Html::default()));
    }
    content.push(&condition.sign());
    if let Some(url) = view.documentation(member) {
        // Keyboard users have the same links in the table.
        let attributes: [(_, &dyn Display); 3] =
            [("href", &url), ("rel", &"noreferrer"), ("tabindex", &"-1")];
        content = Html::element("a", attributes, &content);
    }
    Html::element(
        "g",
        [
            ("data-key", &member.name),
            ("class", &condition.name()),
            ("transform", &format_args!("translate({:.1} {:.1})", position.x(), position.y())),
        ],
        &content,
    )
}

/// Renders a label of one or two lines outside the ring.
fn label(name: &str, below: &str, position: Position, radius: f64, font_size: f64) -> Html {
    let at = Position { radius, ..position };
    let anchor = match at.angle.cos() {
        0.3.. => "start",
        ..=-0.3 => "end",
        _ => "middle",
    };
    let outward = at.angle.sin();
    // Adjust for the baseline, and let a second line extend outward.
    let lift = if below.is_empty() { 0.0 } else { 0.55 - 0.55 * outward };
    let x = at.x();
    let y = at.y() + font_size * (0.35 + 0.35 * outward - lift);
    let mut content = Html::text(shortened(name));
    if !below.is_empty() {
        let line: [(_, &dyn Display); 3] =
            [("x", &format_args!("{x:.1}")), ("dy", &"1.1em"), ("class", &"group")];
        content.push(&Html::element("tspan", line, &Html::text(shortened(below))));
    }
    Html::element(
        "text",
        [("x", &format_args!("{x:.1}")), ("y", &format_args!("{y:.1}")), ("text-anchor", &anchor)],
        &content,
    )
}

fn shortened(name: &str) -> String {
    match name.char_indices().nth(MAX_NAME_LENGTH) {
        None => name.to_owned(),
        Some((end, _)) => format!("{}…", &name[..end]),
    }
}

/// Draws a line between each pair of active members, dashed if one is suspect.
fn lines(active: &[(Position, Condition)]) -> Html {
    let mut solid = String::new();
    let mut dashed = String::new();
    for (index, (from, condition)) in active.iter().enumerate() {
        for (to, other) in &active[..index] {
            let is_suspect = *condition == Condition::Suspect || *other == Condition::Suspect;
            let lines = if is_suspect { &mut dashed } else { &mut solid };
            let x = from.x();
            let y = from.y();
            let to_x = to.x();
            let to_y = to.y();
            let _ = write!(lines, "M{x:.1} {y:.1}L{to_x:.1} {to_y:.1}");
        }
    }
    let path = |class: &str, lines: &str| {
        Html::element("path", [("class", &class), ("d", &lines)], &Html::default())
    };
    let mut html = path("lines", &solid);
    html.push(&path("lines dashed", &dashed));
    html
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_icons_fit_and_do_not_overlap() {
        for count in [0, 1, 2, 3, 16, 17, 60, 61, 62, 100, 257, 1_000, 1_024] {
            let (positions, radius) = positions(count);
            assert_eq!(positions.len(), count);
            for (index, position) in positions.iter().enumerate() {
                assert!(position.radius <= radius, "{count}");
                for other in &positions[..index] {
                    let distance = (position.x() - other.x()).hypot(position.y() - other.y());
                    // An icon is ten units wide.
                    assert!(distance > 11.0, "{count}: {distance}");
                }
            }
        }
    }
}
