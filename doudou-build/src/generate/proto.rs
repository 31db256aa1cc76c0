//! Brings the `.proto` file up to date.

use std::{fs, io};

use super::{Run, has_errors};
use crate::diagnostics::Diagnostic;
use crate::error::Error;
use crate::model::Service;
use crate::parse::modules::Modules;
use crate::proto::{Proto, committed};
use crate::write::write_if_changed;

const DESCRIPTORS: &str = "descriptors.bin";

impl Run<'_> {
    /// Writes the file if one is configured, and returns the Rust code of its tables.
    pub(super) fn write_proto(
        &self,
        service: &mut Service,
        modules: &mut Modules,
    ) -> Result<Option<String>, Error> {
        let Some(name) = self.settings.proto_to_write() else { return Ok(None) };
        // A service with errors lacks methods, whose numbers must stay.
        if has_errors(modules) {
            return Ok(None);
        }

        let path = self.paths.root.join(name);
        modules.sources.watch(&path);
        super::shared::claim_file(&path, &self.paths.source, "proto")?;
        let span = service.span;
        let error = |state: &str, help: &str| {
            Diagnostic::error(format!("{} {state}", name.display()), span, "").with_help(help)
        };
        let previous = match fs::read_to_string(&path) {
            // Git may have converted the line breaks.
            Ok(text) => text.replace("\r\n", "\n"),
            Err(source) if source.kind() == io::ErrorKind::NotFound => {
                let help = "if callers use it, restore it: a new file may have other numbers. \
                            Otherwise run `doudou generate`, or create it empty";
                modules.diagnostics.push(error("is missing", help));
                return Ok(None);
            }
            Err(source) => return Err(Error::Read { path, source }),
        };

        // The tables depend on this flag, so it is set first. It is cleared if the mapping fails.
        service.has_rpcs = true;
        let count_before = modules.diagnostics.len();
        let proto =
            Proto::new(service, &self.paths.root, name, &previous, &mut modules.diagnostics);
        // A commit may end a warning about numbers.
        if modules.diagnostics.len() > count_before {
            for marker in committed::markers(&self.paths.root) {
                modules.sources.watch(&marker);
            }
        }
        let Some(proto) = proto else {
            service.has_rpcs = false;
            return Ok(None);
        };

        // The files of a release build are often thrown away, and the next one could differ.
        let is_release = std::env::var_os("PROFILE").is_some_and(|profile| profile == "release");
        if is_release && proto.has_new_numbers {
            let help = "run `doudou generate` or `cargo check`, and commit the file";
            modules
                .diagnostics
                .push(error("lacks numbers, and a release build assigns none", help));
        } else if proto.text != previous && !is_release && !self.is_published() {
            write_if_changed(&path, &proto.text)
                .map_err(|source| Error::Write { path: path.clone(), source })?;
            crate::cargo::backdate(&path);
        }

        let path = self.paths.output(DESCRIPTORS);
        let written = fs::create_dir_all(&self.paths.out_dir)
            .and_then(|()| write_if_changed(&path, &proto.descriptors));
        written.map_err(|source| Error::Write { path, source })?;
        let file = self.paths.file_name(DESCRIPTORS);
        Ok(Some(format!(
            "\nconst DESCRIPTORS: &[u8] = include_bytes!({file:?});\n{}",
            proto.tables
        )))
    }
}
