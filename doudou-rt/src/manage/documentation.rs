//! The documentation page: Swagger UI, served from the program itself.

use http::HeaderValue;
use http::header::{CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, CONTENT_TYPE};

use serde_json::json;

use super::document::Document;
use super::frame::Frame;
use super::html::Html;
use super::{swagger, with_headers};
use crate::{Description, KeyPlace, Response, Scheme};

/// Content security policy: the page loads nothing from other origins. Inline styles are allowed
/// because Swagger UI sets them on its elements.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; \
                      img-src 'self' data:; connect-src 'self'; base-uri 'none'; \
                      form-action 'none'; frame-ancestors 'none'";

const HTML: &str = "text/html; charset=utf-8";

/// Links Swagger UI's style sheet. It is loaded before ours, which overrides some of its rules.
const HEAD: &str = "<link rel=\"stylesheet\" href=\"doc/swagger-ui.css\">\n";

const END: &str = "<script src=\"doc/swagger-ui.js\"></script>\n\
                   <script src=\"doc/start.js\"></script>\n";

/// Scripts for several documents, including Swagger UI's document selector.
const END_OF_SEVERAL: &str = "<script src=\"doc/swagger-ui.js\"></script>\n\
                              <script src=\"doc/swagger-ui-standalone-preset.js\"></script>\n\
                              <script src=\"doc/start.js\"></script>\n";

/// Starts Swagger UI. [`start`] prepends the options.
const START: &str = include_str!("documentation.js");

/// Settings of "Try it out".
pub(super) struct TryOut {
    /// Whether the services share the page's port. Browsers block requests to other ports.
    enabled: bool,
    /// Whether a route authenticates by cookie, so that the browser must send cookies.
    cookies: bool,
}

impl TryOut {
    pub(super) fn new(services: &[Description], has_own_port: bool) -> Self {
        let schemes =
            services.iter().flat_map(|service| service.routes).flat_map(|route| route.security);
        let is_cookie =
            |scheme: &Scheme| matches!(scheme, Scheme::ApiKey { place: KeyPlace::Cookie, .. });
        Self { enabled: !has_own_port, cookies: schemes.into_iter().any(is_cookie) }
    }
}

pub(super) async fn html(frame: &Frame, documents: &[Document], try_out: &TryOut) -> Response {
    let (mut content, policy) = sign_in().await;
    if documents.is_empty() {
        content.push(&Html::paragraph(&Html::fixed("The service has no OpenAPI document.")));
    } else {
        if !try_out.enabled {
            content.push(&Html::paragraph(&Html::fixed(
                "The service has a port of its own, which browsers block this page from \
                 calling. Operations can be read here, but not tried out.",
            )));
        }
        content.push(&Html::fixed("<div id=\"doc\"></div>\n"));
    }

    let end = match documents.len() {
        0 => "",
        1 => END,
        _ => END_OF_SEVERAL,
    };
    let mut response = with_headers([(CONTENT_TYPE, HTML)], frame.html("doc", HEAD, &content, end));
    let policy = policy.unwrap_or(HeaderValue::from_static(POLICY));
    response.headers_mut().insert(CONTENT_SECURITY_POLICY, policy);
    response
}

/// Returns the settings for signing in at a provider, and a policy that lets the page call it.
async fn sign_in() -> (Html, Option<HeaderValue>) {
    #[cfg(feature = "jwt")]
    match crate::jwt::sign_in::sign_in().await {
        Some(Ok(sign_in)) => {
            let mut html = Html::fixed("<div id=\"sign-in\" hidden>");
            html.push(&Html::text(sign_in.options));
            html.push(&Html::fixed("</div>\n"));
            let policy = POLICY.replace("connect-src", &format!("connect-src {}", sign_in.origin));
            return (html, policy.try_into().ok());
        }
        Some(Err(error)) => {
            let text = Html::text(format_args!("Signing in isn’t possible now: {error}"));
            return (Html::paragraph(&text), None);
        }
        None => {}
    }
    (Html::default(), None)
}

/// Builds the script that configures and starts Swagger UI.
fn start(documents: &[Document], try_out: &TryOut) -> String {
    let has_several = documents.len() > 1;
    let options = if has_several {
        let urls = documents
            .iter()
            .map(|document| json!({ "name": document.name, "url": document.path("json") }));
        let urls: Vec<_> = urls.collect();
        format!(
            "{{ urls: {}, presets: [SwaggerUIBundle.presets.apis, SwaggerUIStandalonePreset], \
             layout: \"StandaloneLayout\" }}",
            json!(urls)
        )
    } else {
        "{ url: \"openapi.json\" }".to_owned()
    };
    let credentials = if try_out.cookies { "same-origin" } else { "omit" };
    let methods = if try_out.enabled { "" } else { "documents.supportedSubmitMethods = [];\n" };
    let samples = documents.iter().map(|document| {
        let path = if has_several { document.path("json") } else { "openapi.json".to_owned() };
        // As text, because JavaScript would round large integers.
        format!("{}: {}", json!(path), json!(document.samples()))
    });
    let samples = samples.collect::<Vec<_>>().join(", ");
    format!(
        "const documents = {options};\nconst credentials = \"{credentials}\";\n\
         const samples = {{ {samples} }};\n{methods}{START}"
    )
}

/// Serves a file that the documentation page loads; `None` for an unknown name.
pub(super) fn asset(name: &str, documents: &[Document], try_out: &TryOut) -> Option<Response> {
    let javascript = "text/javascript; charset=utf-8";
    Some(match name {
        "start.js" => with_headers([(CONTENT_TYPE, javascript)], start(documents, try_out)),
        #[cfg(feature = "jwt")]
        "signed-in" => with_headers(
            [(CONTENT_TYPE, HTML), (CONTENT_SECURITY_POLICY, POLICY)],
            "<!doctype html>\n<title>Sign-in</title>\n<p>You can close this window.</p>\n\
             <script src=\"signed-in.js\"></script>\n",
        ),
        #[cfg(feature = "jwt")]
        "signed-in.js" => {
            with_headers([(CONTENT_TYPE, javascript)], include_str!("documentation_sign_in.js"))
        }
        "swagger-ui.js" => compressed(javascript, &swagger::SCRIPT),
        "swagger-ui-standalone-preset.js" => compressed(javascript, &swagger::PRESET),
        "swagger-ui.css" => compressed("text/css; charset=utf-8", &swagger::STYLE),
        _ => return None,
    })
}

/// Serves an embedded gzip file without negotiation, since every browser accepts gzip.
fn compressed(content_type: &'static str, bytes: &'static [u8]) -> Response {
    let headers = [
        (CONTENT_TYPE, content_type),
        (CONTENT_ENCODING, "gzip"),
        (CACHE_CONTROL, "private, max-age=3600"),
    ];
    with_headers(headers, bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::RootPath;
    use crate::manage::document;

    #[test]
    fn try_it_out_is_disabled_on_a_separate_management_port() {
        let name = "Users";
        let openapi = Some("{}");
        let services = [Description { name, routes: &[], openapi, peer: false }];
        let documents = document::all(&services, &RootPath::default(), false);
        for (has_own_port, expected) in [(true, true), (false, false)] {
            let try_out = TryOut::new(&services, has_own_port);
            let script = start(&documents, &try_out);
            let is_off = script.contains("documents.supportedSubmitMethods = [];");
            assert_eq!(is_off, expected, "{script}");
        }
    }
}
