//! Reports the paths given to `extern_type` that name no type.

use super::externs::is_builtin;
use crate::diagnostics::{Diagnostic, Span};
use crate::model::closest;
use crate::parse::modules::{ModuleId, Resolved};
use crate::parse::state::Types;

impl Types<'_> {
    /// Warns at `span` of each path that can never apply. A correct path may be unused, because
    /// several services can share a builder.
    pub(crate) fn check_extern_paths(&mut self, module: ModuleId, span: Span) {
        for path in self.options.externs.keys() {
            if self.seen_paths.contains(path) || is_builtin(path) {
                continue;
            }
            let segments: Vec<String> =
                path.split("::").map(|segment| segment.replace("r#", "")).collect();
            let seen = || self.seen_paths.iter().map(String::as_str);
            let name = last_segment(path);
            // A used type of the same name, whose path may be the one that was meant.
            let namesake = seen().find(|seen| last_segment(seen).eq_ignore_ascii_case(name));

            let is_valid = match self.modules.resolve(module, &segments) {
                Some(Resolved::Item(id)) => self.modules.path_to(id.0, name) == *path,
                // A module or a function of this crate may be the format of a field.
                None if !self.modules.targets(module, &segments).is_empty() => true,
                _ => {
                    let crate_name = &segments[0];
                    let is_known_crate = ["std", "core", "alloc"].contains(&crate_name.as_str())
                        || self.options.dependencies.contains(crate_name);
                    let namesake_crate = namesake.and_then(|namesake| namesake.split("::").next());
                    is_known_crate && namesake_crate != Some(crate_name.as_str())
                }
            };
            if is_valid {
                continue;
            }

            let meant = namesake.or_else(|| closest(path, seen())).map(str::to_owned);
            self.load_crate();
            if self.modules.names_macro_type(path) {
                continue;
            }
            let help = match meant {
                Some(meant) => format!("did you mean `{meant}`?"),
                None if path.ends_with('!') => {
                    "write the name of a macro that is called, without its path".to_owned()
                }
                None => "start the path with `crate::` or the name of a dependency".to_owned(),
            };
            let message =
                format!("`.extern_type(\"{path}\", …)` has no effect: no type has this path");
            self.modules.diagnostics.push(Diagnostic::warning(message, span, "").with_help(help));
        }
    }
}

/// Returns the last segment of a path, without `r#`.
fn last_segment(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path).trim_start_matches("r#")
}
