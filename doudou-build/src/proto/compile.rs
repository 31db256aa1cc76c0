//! Compiles `.proto` text with protox, without any file or program.

use protox::Compiler;
use protox::file::{File, FileResolver, GoogleFileResolver};
use protox::prost_reflect::FileDescriptor;

const STANDARD: [(&str, &str); 2] = [
    ("grpc/health/v1/health.proto", include_str!("standard/health.proto")),
    ("google/rpc/error_details.proto", include_str!("standard/error_details.proto")),
];

/// Resolves the name of one file in memory, of the [`STANDARD`] files, and of Google's own.
struct Files {
    name: String,
    text: String,
}

impl FileResolver for Files {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        let mut files = STANDARD.into_iter().chain([(&*self.name, &*self.text)]);
        match files.find(|(file_name, _)| *file_name == name) {
            Some((_, text)) => File::from_source(name, text),
            None => GoogleFileResolver::new().open_file(name),
        }
    }
}

fn compile(name: &str, text: &str, others: &[&str]) -> Result<Compiler, String> {
    let mut compiler = Compiler::with_file_resolver(Files { name: name.into(), text: text.into() });
    compiler.include_imports(true).include_source_info(true);
    // Only the `Debug` format of an error has its line number.
    compiler.open_files([name].iter().chain(others)).map_err(|error| format!("{error:?}"))?;
    Ok(compiler)
}

/// Returns the checked descriptor of a file.
pub(super) fn file(name: &str, text: &str) -> Result<FileDescriptor, String> {
    let pool = compile(name, text, &[])?.descriptor_pool();
    pool.get_file_by_name(name).ok_or_else(|| format!("`{name}` isn't a valid file name"))
}

/// Returns a `FileDescriptorSet` with a file, its imports and the standard files.
pub(super) fn descriptors(name: &str, text: &str) -> Result<Vec<u8>, String> {
    Ok(compile(name, text, &STANDARD.map(|(name, _)| name))?.encode_file_descriptor_set())
}
