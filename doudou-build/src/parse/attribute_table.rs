//! The table format of attributes, shared by the service language and `#[dd(…)]`.

use std::fmt::Display;

use crate::model::closest;

/// An attribute that applies to some kinds of item `T`.
#[derive(Debug)]
#[non_exhaustive]
pub struct Spec<T: 'static> {
    /// The attribute's name.
    pub name: &'static str,
    /// The kinds of item that the attribute can be applied to.
    pub targets: &'static [T],
    /// An example of the attribute's syntax.
    pub form: &'static str,
    /// A short description.
    pub doc: &'static str,
    /// The options allowed in its parentheses. Only `#[dd(…)]` lists them.
    pub options: &'static [&'static str],
    /// Whether the attribute may be repeated. Only `#[dd(…)]` sets this.
    pub repeats: bool,
}

/// Describes an attribute without options.
pub const fn spec<T>(
    name: &'static str,
    targets: &'static [T],
    form: &'static str,
    doc: &'static str,
) -> Spec<T> {
    Spec { name, targets, form, doc, options: &[], repeats: false }
}

/// Describes a repeatable attribute with options.
pub const fn list<T>(
    name: &'static str,
    targets: &'static [T],
    form: &'static str,
    doc: &'static str,
    options: &'static [&'static str],
) -> Spec<T> {
    Spec { name, targets, form, doc, options, repeats: true }
}

/// Returns an error message if the attribute, spelled `written`, is not allowed on `target`.
pub fn misplaced<T: Display + PartialEq>(
    spec: &Spec<T>,
    written: impl Display,
    target: &T,
) -> Option<String> {
    if spec.targets.contains(target) {
        return None;
    }
    Some(format!("`{written}` belongs on {}, not on {target}", targets(spec, " or ")))
}

/// Returns the attribute of `target` that `name` probably misspells.
pub fn suggest<T: PartialEq>(table: &[Spec<T>], name: &str, target: &T) -> Option<&'static str> {
    closest(name, table.iter().filter(|spec| spec.targets.contains(target)).map(|spec| spec.name))
}

/// Renders the attributes as a Markdown table below the row `heading`.
#[must_use]
pub fn markdown<T: Display>(table: &[Spec<T>], heading: &str) -> String {
    let mut text = format!("{heading}\n|---|---|---|\n");
    text.extend(table.iter().map(|spec| {
        let form = spec.form.replace('|', "\\|");
        format!("| `{form}` | {} | {} |\n", targets(spec, ", "), spec.doc)
    }));
    text
}

fn targets<T: Display>(spec: &Spec<T>, separator: &str) -> String {
    spec.targets.iter().map(T::to_string).collect::<Vec<_>>().join(separator)
}
