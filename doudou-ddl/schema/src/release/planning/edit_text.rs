//! The text of an edit, whose hash a saved plan stores.
//!
//! Another release may continue the plan, so the text of an existing edit must never change. A new
//! field may appear in it only where it differs from its former meaning.

use doudou_text::notation::{list, optional, optional_text, quoted};

use crate::plan::{Attribute, Edit, IndexState};

pub(super) fn edit_text(edit: &Edit) -> String {
    let texts = |texts: &[String]| list(texts.iter().map(|text| quoted(text)));
    let from_to = |name: &str, from: &Option<String>, to: &Option<String>| {
        let from = optional_text(from.as_deref());
        let to = optional_text(to.as_deref());
        format!("{name} {{ from: {from}, to: {to} }}")
    };
    match edit {
        Edit::Add(summary) => format!("Add({})", quoted(summary)),
        Edit::Drop(summary) => format!("Drop({})", quoted(summary)),
        Edit::Index { from, to } => format!(
            "Index {{ from: {}, to: {} }}",
            optional(from.as_ref().map(index_text)),
            optional(to.as_ref().map(index_text))
        ),
        Edit::Rename { from } => format!("Rename {{ from: {} }}", quoted(from)),
        Edit::Move { after } => format!("Move {{ after: {} }}", optional_text(after.as_deref())),
        Edit::Type { from, to, charsets, changes_collation } => format!(
            "Type {{ from: {}, to: {}, charsets: {}, changes_collation: {changes_collation} }}",
            quoted(from),
            quoted(to),
            optional(charsets.as_ref().map(|pair| texts(pair)))
        ),
        Edit::Collation { from, to } => from_to("Collation", from, to),
        Edit::Default { from, to } => from_to("Default", from, to),
        Edit::Nullability { is_required } => {
            format!("Nullability {{ is_required: {is_required} }}")
        }
        Edit::NotNull { is_required, fill } => format!(
            "NotNull {{ is_required: {is_required}, fill: {} }}",
            optional_text(fill.as_deref())
        ),
        Edit::FillNulls(value) => format!("FillNulls({})", quoted(value)),
        Edit::Expression { from, to } => from_to("Expression", from, to),
        Edit::Check { from, to } => from_to("Check", from, to),
        Edit::Attribute(attribute) => format!("Attribute({})", attribute_text(attribute)),
        Edit::Relabel { from, to } => {
            format!("Relabel {{ from: {}, to: {} }}", quoted(from), quoted(to))
        }
        Edit::Suspend(definitions) => {
            format!("Suspend({})", optional(definitions.as_ref().map(|pair| texts(pair))))
        }
        Edit::Restore(definition) => format!("Restore({})", optional_text(definition.as_deref())),
        Edit::Constraints { dropped } => format!("Constraints {{ dropped: {} }}", texts(dropped)),
        Edit::Set { from, to } => {
            format!("Set {{ from: {}, to: {} }}", optional_text(from.as_deref()), quoted(to))
        }
        Edit::Verify(description) => format!("Verify({})", quoted(description)),
        Edit::Step(description) => format!("Step({})", quoted(description)),
    }
}

fn index_text(IndexState { is_constraint, summary }: &IndexState) -> String {
    format!("IndexState {{ is_constraint: {is_constraint}, summary: {} }}", quoted(summary))
}

fn attribute_text(attribute: &Attribute) -> String {
    match attribute {
        Attribute::OnUpdate(is_set) => format!("OnUpdate({is_set})"),
        Attribute::Auto(is_set) => format!("Auto({is_set})"),
        Attribute::Invisible(is_set) => format!("Invisible({is_set})"),
        Attribute::Stored(is_set) => format!("Stored({is_set})"),
        Attribute::Srid(srid) => format!("Srid({})", optional(*srid)),
        Attribute::Comment(comment) => format!("Comment({})", quoted(comment)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_each_edit_stays_the_same() {
        let a = || "a".to_owned();
        let b = || "'b'".to_owned();
        let index = IndexState { is_constraint: true, summary: a() };
        let charsets = Some([a(), b()]);
        let edits = [
            Edit::Add(a()),
            Edit::Drop(a()),
            Edit::Index { from: Some(index), to: None },
            Edit::Rename { from: a() },
            Edit::Move { after: Some(a()) },
            Edit::Type { from: a(), to: b(), charsets, changes_collation: false },
            Edit::Collation { from: None, to: Some(b()) },
            Edit::Default { from: Some(a()), to: None },
            Edit::Nullability { is_required: true },
            Edit::NotNull { is_required: true, fill: Some(b()) },
            Edit::FillNulls(b()),
            Edit::Expression { from: Some(a()), to: Some(b()) },
            Edit::Check { from: None, to: Some(b()) },
            Edit::Attribute(Attribute::OnUpdate(true)),
            Edit::Attribute(Attribute::Auto(false)),
            Edit::Attribute(Attribute::Invisible(true)),
            Edit::Attribute(Attribute::Stored(false)),
            Edit::Attribute(Attribute::Srid(Some(4326))),
            Edit::Attribute(Attribute::Comment(b())),
            Edit::Relabel { from: a(), to: b() },
            Edit::Suspend(Some([a(), b()])),
            Edit::Restore(None),
            Edit::Constraints { dropped: vec![a(), b()] },
            Edit::Set { from: None, to: b() },
            Edit::Verify(a()),
            Edit::Step(a()),
        ];
        let stored = r#"Add("a")
Drop("a")
Index { from: Some(IndexState { is_constraint: true, summary: "a" }), to: None }
Rename { from: "a" }
Move { after: Some("a") }
Type { from: "a", to: "'b'", charsets: Some(["a", "'b'"]), changes_collation: false }
Collation { from: None, to: Some("'b'") }
Default { from: Some("a"), to: None }
Nullability { is_required: true }
NotNull { is_required: true, fill: Some("'b'") }
FillNulls("'b'")
Expression { from: Some("a"), to: Some("'b'") }
Check { from: None, to: Some("'b'") }
Attribute(OnUpdate(true))
Attribute(Auto(false))
Attribute(Invisible(true))
Attribute(Stored(false))
Attribute(Srid(Some(4326)))
Attribute(Comment("'b'"))
Relabel { from: "a", to: "'b'" }
Suspend(Some(["a", "'b'"]))
Restore(None)
Constraints { dropped: ["a", "'b'"] }
Set { from: None, to: "'b'" }
Verify("a")
Step("a")"#;
        assert_eq!(edits.each_ref().map(edit_text).join("\n"), stored);
    }
}
