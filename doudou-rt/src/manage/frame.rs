//! The layout of all pages: service name, navigation and style.

use std::fmt::Write as _;

use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE};

use super::html::Html;
use super::with_headers;
use crate::Response;

/// Relative path and title of each navigation entry.
const PAGES: &[(&str, &str)] = &[
    ("./", "Overview"),
    ("doc", "Documentation"),
    ("routes", "Routes"),
    ("requests", "Requests"),
    ("config", "Configuration"),
    ("registry", "Registry"),
    #[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
    ("tables", "Tables"),
    ("jobs", "Jobs"),
];

const STYLE: &str = include_str!("style.css");

/// Content security policy: only our scripts, style sheet and icons.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
                      img-src 'self' data:; base-uri 'none'; form-action 'none'; \
                      frame-ancestors 'none'";

/// The layout shared by a server's pages.
pub(super) struct Frame {
    /// The result of [`service_name`](crate::registry::service_name).
    name: String,
    /// Whether the server runs jobs, and so has their page.
    pub(super) has_jobs: bool,
}

impl Frame {
    pub(super) fn new(name: String) -> Self {
        let name = if name.is_empty() { "doudou".to_owned() } else { name };
        Self { name, has_jobs: false }
    }

    /// A page with a title and an introduction.
    pub(super) fn page(&self, path: &str, introduction: &Html, content: &Html) -> Response {
        let mut main = Html::title(title(path));
        main.push(introduction);
        main.push(content);
        let html = self.html(path, "", &main, "");
        with_headers(
            [(CONTENT_TYPE, "text/html; charset=utf-8"), (CONTENT_SECURITY_POLICY, POLICY)],
            html,
        )
    }

    /// Renders the page at `path`, adding `head` to its head and `end` to the end of its body.
    pub(super) fn html(
        &self,
        path: &str,
        head: &'static str,
        content: &Html,
        end: &'static str,
    ) -> String {
        let name = Html::text(&self.name);
        let title = title(path);
        let mut links = String::new();
        for &(place, title) in PAGES.iter().filter(|(place, _)| self.has_jobs || *place != "jobs") {
            let current = if place == path { " aria-current=\"page\"" } else { "" };
            let _ = write!(links, "<a href=\"{place}\"{current}>{title}</a>");
        }
        format!(
            "<!doctype html>\n\
             <html lang=\"en\">\n\
             <head>\n\
             <meta charset=\"utf-8\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <meta name=\"color-scheme\" content=\"light dark\">\n\
             <title>{title} - {name}</title>\n\
             <link rel=\"icon\" href=\"data:,\">\n\
             {head}<link rel=\"stylesheet\" href=\"style.css?{version}-{size}\">\n\
             </head>\n\
             <body>\n\
             <header><div class=\"bar\"><a class=\"name\" href=\"./\">{name}</a>\
             <nav aria-label=\"Management\">{links}</nav></div></header>\n\
             <main>\n{content}</main>\n\
             <footer>doudou {version}</footer>\n\
             {end}</body>\n\
             </html>\n",
            version = env!("CARGO_PKG_VERSION"),
            size = STYLE.len(),
        )
    }
}

/// The name of the page at `path`.
pub(super) fn title(path: &str) -> &'static str {
    PAGES.iter().find(|(place, _)| *place == path).map_or("", |(_, title)| title)
}

/// Serves the style sheet. It is cacheable because its URL includes the version and its size.
pub(super) fn style() -> Response {
    let headers =
        [(CONTENT_TYPE, "text/css; charset=utf-8"), (CACHE_CONTROL, "private, max-age=3600")];
    with_headers(headers, STYLE)
}
