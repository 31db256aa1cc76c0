//! The settings, as an HTML page and as JSON. Secrets are hidden.

use serde_json::{Value, json};

use super::filter;
use super::html::Html;
use crate::config::{Origin, Setting};

/// Renders the settings as HTML.
pub(super) fn html(settings: &[Setting]) -> Html {
    let columns = ["Variable", "Value", "From", "Default", "Meaning"];
    let rows = settings.iter().map(|setting| {
        let class = if setting.origin == Origin::Default { "unset" } else { "set" };
        [
            Html::code(setting.name),
            match &setting.value {
                Some(value) => Html::code(value),
                None => Html::faint("not shown"),
            },
            Html::badge(class, setting.origin.name()),
            Html::code(setting.default),
            with_code(setting.doc),
        ]
    });
    let script = Html::fixed("<script src=\"config/filter.js\"></script>\n");
    Html::words([Html::fixed(filter::FIELD), Html::table(columns, rows), script])
}

/// Renders a text, turning backquoted parts into `<code>`.
pub(super) fn with_code(doc: &str) -> Html {
    let mut html = Html::default();
    for (index, part) in doc.split('`').enumerate() {
        html.push(&if index % 2 == 0 { Html::text(part) } else { Html::code(part) });
    }
    html
}

/// Renders the settings as JSON. The value of a secret is null.
pub(super) fn json(settings: &[Setting]) -> Value {
    let settings = settings.iter().map(|setting| {
        json!({
            "name": setting.name,
            "value": setting.value,
            "secret": setting.value.is_none(),
            "isSet": setting.origin != Origin::Default,
            "from": setting.origin.name(),
            "default": setting.default,
            "accepts": setting.accepts,
            "doc": setting.doc,
        })
    });
    json!({ "variables": settings.collect::<Value>() })
}
