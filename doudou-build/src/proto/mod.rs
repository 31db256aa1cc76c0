//! The gRPC form of a service: its `.proto` file, and the tables that the runtime needs.
//!
//! `map` and `methods` give the messages, `lock` takes their numbers from the previous file, and
//! `text` and `tables` write them. protox compiles the result, so an invalid file is never written.

pub(crate) mod committed;
mod compile;
mod lock;
mod map;
mod methods;
mod schema;
mod tables;
mod text;

use std::path::Path;

use crate::diagnostics::{Diagnostic, Severity};
use crate::model::Service;
use lock::Lock;

/// The `.proto` file of a service.
#[derive(Debug)]
#[non_exhaustive]
pub struct Proto {
    /// The content of the file.
    pub text: String,
    /// The name of each method in the trait, with its path, such as `/users.v1.UsersService/GetUser`.
    pub paths: Vec<(String, String)>,
    /// Whether a field or value has a number that the previous file lacks.
    pub(crate) has_new_numbers: bool,
    /// An encoded `FileDescriptorSet`.
    pub(crate) descriptors: Vec<u8>,
    /// The Rust code of the static `RPCS`. It needs the constant `DESCRIPTORS`.
    pub(crate) tables: String,
}

impl Proto {
    /// Generates the file at `path`, as build.rs spells it, with the numbers of its `previous` text.
    /// `root` is the folder of the package. Returns `None` after adding an error to `diagnostics`.
    pub fn new(
        service: &Service,
        root: &Path,
        path: &Path,
        previous: &str,
        diagnostics: &mut Vec<Diagnostic>,
    ) -> Option<Self> {
        let file_error = |message: String, help: &str| {
            Diagnostic::error(format!("{}: {message}", path.display()), service.span, "")
                .with_help(help)
        };

        let previous = previous.replace("\r\n", "\n").replace('\r', "\n");
        let mut lock = match Lock::read(path, &previous) {
            Ok(lock) => lock,
            Err(error) => {
                diagnostics.push(file_error(error.message, error.help));
                return None;
            }
        };
        root.clone_into(&mut lock.root);

        let mut schema = methods::map(service, diagnostics);
        if has_errors(diagnostics) {
            return None;
        }
        let has_new_numbers = lock.apply(&mut schema, diagnostics);
        if has_errors(diagnostics) {
            return None;
        }

        let text = text::emit(service, &schema, &lock);
        let descriptors = match compile::descriptors(&lock.file_name(), &text) {
            Ok(descriptors) => descriptors,
            Err(reason) => {
                diagnostics.push(file_error(
                    format!("the new file would be invalid: {reason}"),
                    "rename one of them in Rust, or leave the method out with `#[grpc(skip)]`",
                ));
                return None;
            }
        };

        let name = format!("{}.{}", lock.package, schema.service);
        let paths = schema
            .rpcs
            .iter()
            .map(|rpc| (rpc.method.name.clone(), format!("/{name}/{}", rpc.name)));
        let tables = tables::emit(service, &schema, &name);
        Some(Self { text, paths: paths.collect(), has_new_numbers, descriptors, tables })
    }
}

fn has_errors(diagnostics: &[Diagnostic]) -> bool {
    diagnostics.iter().any(|diagnostic| diagnostic.severity == Severity::Error)
}
