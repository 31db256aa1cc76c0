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
            let namesake = seen().find(|seen| name(seen).eq_ignore_ascii_case(name(path)));
            let is_crate = ["std", "core", "alloc"].contains(&&*segments[0])
                || self.options.dependencies.contains(&segments[0]);
            let is_valid = match self.modules.resolve(module, &segments) {
                Some(Resolved::Item(id)) => self.modules.path_to(id.0, name(path)) == *path,
                // A module or a function of this crate may be the format of a field.
                None if !self.modules.targets(module, &segments).is_empty() => true,
                _ => {
                    is_crate
                        && namesake.is_none_or(|namesake| {
                            namesake.split("::").next() != Some(&segments[0])
                        })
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

fn name(path: &str) -> &str {
    path.rsplit("::").next().unwrap_or(path).trim_start_matches("r#")
}
