//! The documentation page as one file that needs no server, for the `doudou` command.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::json;

use super::swagger;
use crate::mock;

/// Returns a page with Swagger UI and an OpenAPI document. "Try it out" calls the page's origin.
#[must_use]
pub fn documentation_page(document: &str) -> String {
    let samples = mock::samples(&serde_json::from_str(document).unwrap_or_default());
    let parts = json!({
        "text": document,
        // As text, because JavaScript would round large integers.
        "samples": json!(samples).to_string(),
        "script": BASE64_STANDARD.encode(swagger::SCRIPT.as_slice()),
        "style": BASE64_STANDARD.encode(swagger::STYLE.as_slice()),
    });
    // The document is inserted last, and can't end its element.
    include_str!("single_page.html")
        .replacen("@start@", include_str!("documentation.js"), 1)
        .replacen("@parts@", &parts.to_string().replace('<', "\\u003c"), 1)
}
