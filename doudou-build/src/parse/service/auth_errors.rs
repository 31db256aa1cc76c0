//! Finds the error enums that no method returns, but an `Authenticate` may.

use std::collections::BTreeSet;
use std::path::Path;

use syn::Item;

use super::package_files::{Files, code_lines};
use crate::model::{ErrorDef, Method};
use crate::parse::inspect::derives;
use crate::parse::modules::ModuleId;
use crate::parse::state::Types;

/// The text by which a file with an implementation of `Authenticate` is recognised.
const AUTHENTICATOR: &str = "Authenticate for ";

impl Types<'_> {
    /// Reads the enums that derive `Problem` and that no method returns, if a method has
    /// `#[security]`. `home` is the module of the trait.
    pub(crate) fn read_auth_errors(&mut self, home: ModuleId, methods: &[Method]) -> Vec<ErrorDef> {
        if methods.iter().all(|method| method.security.is_empty()) {
            return Vec::new();
        }
        let files = Files::read(self.folder_to_search(home));
        let by_hand = files.names_after("ProblemType for ", "");
        let is_only_service = count_services(&files) <= 1;
        let authenticators: Vec<_> = files
            .iter()
            .map(|(_, text)| text)
            .filter(|text| text.contains(AUTHENTICATOR))
            .collect();
        let first = self.errors.len();
        for module in self.modules_with_errors(home, &files) {
            let is_at_home = self.modules.file(module) == self.modules.file(home);
            for index in 0..self.modules.items(module).len() {
                let id = (module, index);
                let Item::Enum(item) = &*self.modules.item(id) else { continue };
                // Any other enum may belong to another service, which has its own options.
                let is_ours = is_only_service
                    || is_at_home
                    || authenticators.iter().any(|text| has_word(text, &item.ident.to_string()));
                let is_candidate = is_ours
                    && derives(&item.attrs).any(|name| name == "Problem")
                    && item.generics.params.is_empty()
                    && !self.known_errors.contains_key(&id)
                    && by_hand.iter().all(|(name, _)| item.ident != name);
                if !is_candidate {
                    continue;
                }
                if let Some(rust) = self.modules.reach(id) {
                    self.define_error(id, item, rust);
                    self.known_errors.remove(&id);
                } else if self.options.server {
                    let name = &item.ident;
                    let message =
                        format!("`{name}` is private, so an `Authenticate` sends it as a 500");
                    let span = self.modules.span(module, name.span());
                    self.warn_unless_kept(span, message, "make it and its module `pub(crate)`");
                }
            }
        }
        self.finish_errors(first);
        self.error_items.truncate(first);
        self.errors.split_off(first)
    }

    /// Lists the modules that may have error enums: those in the file of `home`, and in the likely files.
    fn modules_with_errors(&mut self, home: ModuleId, files: &Files) -> Vec<ModuleId> {
        let mut sources = BTreeSet::from([self.modules.file(home)]);
        // Cargo watches each file that is read, so only the likely ones are.
        for (path, _) in files.iter().filter(|(_, text)| may_get_errors(text)) {
            sources.extend(self.source_of(path));
        }
        self.modules.ids().filter(|module| sources.contains(&self.modules.file(*module))).collect()
    }

    /// Reads a file of the crate, and returns its index among the sources.
    fn source_of(&mut self, path: &Path) -> Option<usize> {
        let module = self.modules.find_file(path, false)?;
        Some(self.modules.file(module))
    }
}

/// Whether a file may declare an error enum, or is likely to get one for an `Authenticate`.
fn may_get_errors(text: &str) -> bool {
    text.contains("Problem") && text.contains("#[status") || text.contains(AUTHENTICATOR)
}

fn count_services(files: &Files) -> usize {
    let lines = files.iter().flat_map(|(_, text)| code_lines(text));
    lines.filter(|line| line.trim_end().ends_with("service]")).count()
}

fn has_word(text: &str, word: &str) -> bool {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').any(|found| found == word)
}
