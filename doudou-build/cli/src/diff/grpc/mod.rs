//! Finds the changes that break gRPC callers.
//!
//! Callers were generated from the old `.proto` file, so that side is read as it was committed. The
//! new side is the file that a build would write.

mod types;

use doudou_build::Severity;
use doudou_build::tooling::Proto;
use heck::ToUpperCamelCase;
use protox::prost_reflect::{Kind, MethodDescriptor, ServiceDescriptor};

use crate::files;
use crate::outcome::{Context, Result};
use crate::project::{Declared, ProtoFile};
use types::{Comparison, Direction};

/// Returns each breaking change, which begins with its file, and whether it concerns the public API.
pub(super) fn changes(old: &[Declared], new: &[Declared]) -> Result<Vec<(String, bool)>> {
    let mut changes = Vec::new();
    if with_files(old).next().is_none() {
        return Ok(changes);
    }
    let mut served = Vec::new();
    for (declared, file) in with_files(new) {
        let mut found = Vec::new();
        if let Some(proto) =
            Proto::new(&declared.model, &file.root, &file.name, &file.read()?, &mut found)
        {
            served.extend(compile(file, &proto.text)?);
        }
        for error in found.iter().filter(|own| own.severity == Severity::Error) {
            let location = declared.diagnostics.locate(error.primary.0);
            changes.push((format!("{location}: {}", error.message), false));
        }
    }
    // The generator has refused a change, so there is no file to compare with.
    if !changes.is_empty() {
        return Ok(changes);
    }
    for (declared, file) in with_files(old) {
        let text = file.read()?;
        let Some(service) = compile(file, &text)? else { continue };
        let found = compare(declared, &text, &service, &served).into_iter();
        let name = file.name.display();
        changes.extend(found.map(|(change, is_public)| (format!("{name}: {change}"), is_public)));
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

fn compare(
    declared: &Declared,
    text: &str,
    old: &ServiceDescriptor,
    served: &[ServiceDescriptor],
) -> Vec<(String, bool)> {
    let is_public = |rpc: &MethodDescriptor| {
        let mut methods = declared.model.methods.iter();
        methods.any(|method| method.is_exposed() && method.name.to_upper_camel_case() == rpc.name())
    };
    let mut rpcs: Vec<_> = old.methods().collect();
    let Some(new) = served.iter().find(|new| new.full_name() == old.full_name()) else {
        let change = format!("the gRPC service `{}` was removed or renamed", old.full_name());
        return vec![(change, rpcs.iter().any(is_public))];
    };
    // A change is reported once, with the first method that reaches it.
    rpcs.sort_by_key(|rpc| !is_public(rpc));
    let mut comparison = Comparison::new(text);
    let mut changes = Vec::<(String, bool)>::new();
    for old in rpcs {
        let name = old.name();
        let found = match new.methods().find(|new| new.name() == name) {
            None => vec![format!("the rpc `{name}` was removed or renamed")],
            Some(new) if new.is_server_streaming() != old.is_server_streaming() => {
                vec![format!("the rpc `{name}` changes between one response and a stream")]
            }
            Some(new) => comparison.walk(vec![
                ([old.output(), new.output()].map(Kind::Message), Direction::Response),
                ([old.input(), new.input()].map(Kind::Message), Direction::Request),
            ]),
        };
        for change in found {
            if changes.iter().all(|(known, _)| *known != change) {
                changes.push((change, is_public(&old)));
            }
        }
    }
    changes
}
