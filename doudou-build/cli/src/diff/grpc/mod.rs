//! Finds the changes that break gRPC callers.
//!
//! Callers were generated from the old `.proto` file, so that side is read as it was committed. The
//! new side is the file that a build would write.

mod types;

use doudou_build::Severity;
use doudou_build::tooling::Proto;
use heck::ToUpperCamelCase;
use protox::prost_reflect::{MethodDescriptor, ServiceDescriptor};

use crate::files;
use crate::outcome::{Context, Result};
use crate::project::{Declared, ProtoFile};
use types::Comparison;

/// A change that breaks gRPC callers.
pub(super) struct BreakingChange {
    pub(super) message: String,
    /// Whether it concerns the public API.
    pub(super) is_public: bool,
}

/// Returns the breaking changes. Each message begins with its file.
pub(super) fn changes(old: &[Declared], new: &[Declared]) -> Result<Vec<BreakingChange>> {
    let mut changes = Vec::new();
    if with_files(old).next().is_none() {
        return Ok(changes);
    }

    let mut served = Vec::new();
    for (declared, file) in with_files(new) {
        let mut diagnostics = Vec::new();
        if let Some(proto) =
            Proto::new(&declared.model, &file.root, &file.name, &file.read()?, &mut diagnostics)
        {
            served.extend(compile(file, &proto.text)?);
        }
        let errors = diagnostics.iter().filter(|diagnostic| diagnostic.severity == Severity::Error);
        for error in errors {
            let location = declared.diagnostics.locate(error.primary.0);
            let message = format!("{location}: {}", error.message);
            changes.push(BreakingChange { message, is_public: false });
        }
    }
    // The generator has refused a change, so there is no file to compare with.
    if !changes.is_empty() {
        return Ok(changes);
    }

    for (declared, file) in with_files(old) {
        let text = file.read()?;
        let Some(service) = compile(file, &text)? else { continue };
        for mut change in compare(declared, &text, &service, &served) {
            change.message = format!("{}: {}", file.name.display(), change.message);
            changes.push(change);
        }
    }
    Ok(changes)
}

fn with_files(services: &[Declared]) -> impl Iterator<Item = (&Declared, &ProtoFile)> {
    services.iter().filter_map(|service| Some((service, service.proto.as_ref()?)))
}

/// Returns the service of a file. An empty file has none.
fn compile(file: &ProtoFile, text: &str) -> Result<Option<ServiceDescriptor>> {
    const NAME: &str = "service.proto";
    let folder = files::temporary()?;
    files::write(&folder.path().join(NAME), text)?;
    let pool = protox::Compiler::new([folder.path()])
        .and_then(|mut compiler| Ok(compiler.open_file(NAME)?.descriptor_pool()))
        .context(format_args!("can't compare the versions of {}", file.name.display()))?;
    Ok(pool.services().next())
}

/// Compares the service `old` with the one of its name in `served`. `declared` is its source, and
/// `text` its `.proto` file.
fn compare(
    declared: &Declared,
    text: &str,
    old: &ServiceDescriptor,
    served: &[ServiceDescriptor],
) -> Vec<BreakingChange> {
    let mut rpcs: Vec<_> = old.methods().collect();
    let Some(new) = served.iter().find(|new| new.full_name() == old.full_name()) else {
        let message = format!("the gRPC service `{}` was removed or renamed", old.full_name());
        let is_public = rpcs.iter().any(|rpc| is_exposed(declared, rpc));
        return vec![BreakingChange { message, is_public }];
    };

    // A change is reported once, with the first method that reaches it. So public ones come first.
    rpcs.sort_by_key(|rpc| !is_exposed(declared, rpc));
    let mut comparison = Comparison::new(text);
    let mut changes = Vec::<BreakingChange>::new();
    for old_rpc in rpcs {
        let name = old_rpc.name();
        let messages = match new.methods().find(|new_rpc| new_rpc.name() == name) {
            None => vec![format!("the rpc `{name}` was removed or renamed")],
            Some(new_rpc) if new_rpc.is_server_streaming() != old_rpc.is_server_streaming() => {
                vec![format!("the rpc `{name}` changes between one response and a stream")]
            }
            Some(new_rpc) => comparison.rpc(&old_rpc, &new_rpc),
        };
        for message in messages {
            if !changes.iter().any(|known| known.message == message) {
                changes.push(BreakingChange { message, is_public: is_exposed(declared, &old_rpc) });
            }
        }
    }
    changes
}

/// Whether the method of an rpc has `#[expose]`.
fn is_exposed(declared: &Declared, rpc: &MethodDescriptor) -> bool {
    let mut methods = declared.model.methods.iter();
    methods.any(|method| method.is_exposed() && method.name.to_upper_camel_case() == rpc.name())
}
