//! The code of a client crate: the generated clients, and a copy of the types that they need.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use doudou_build::model::Service;
use doudou_build::syntax::{Modules, Resolved};
use doudou_build::tooling::{self, OtherPackage};
use doudou_build::{Builder, Diagnostics, Error, Severity};
use proc_macro2::TokenStream;
use quote::{format_ident, quote};

use crate::{attributes, build_script, extract, mock, paths, stand_in};

/// The kind of crate that the code is for.
#[derive(Debug, Clone, Copy)]
pub enum Purpose<'a> {
    /// A copy for another repository, with the client of the trait of this name.
    Copy(&'a str),
    /// A crate in the same workspace, with the client and the mock of every service.
    Link,
}

/// The code of a client crate.
#[derive(Debug, Default)]
pub struct Client {
    /// The items of the crate root.
    pub code: TokenStream,
    /// The names of the service traits.
    pub services: Vec<String>,
    /// The package's dependencies that the code uses, by their names in Rust code.
    pub dependencies: BTreeSet<String>,
    /// The files that were read.
    pub inputs: BTreeSet<PathBuf>,
}

/// The generated client of one service, which still refers to the types of its package.
struct Generated {
    service: Service,
    builder: Builder,
    file: syn::File,
}

impl Client {
    /// Generates the code for a package. `scratch` is a folder for intermediate files.
    ///
    /// # Errors
    /// A message for the user, if the package's API or its source has errors.
    pub fn generate(
        package: &OtherPackage,
        purpose: Purpose<'_>,
        scratch: &Path,
    ) -> Result<Self, String> {
        let mut client = Self::default();
        client.read(package, purpose, scratch)?;
        Ok(client)
    }

    /// Like [`generate`](Self::generate), but records the inputs after an error too.
    pub(crate) fn read(
        &mut self,
        package: &OtherPackage,
        purpose: Purpose<'_>,
        scratch: &Path,
    ) -> Result<(), String> {
        self.inputs.extend(package.manifests().iter().cloned());
        let package = &package
            .declarations()
            .map_err(|error| format!("{}\n{}", error.message, error.help))?;
        let clients = self.compile_all(package, purpose, scratch)?;
        self.assemble(package, purpose, clients)
    }

    /// Generates the client of each service in the package's build script, and returns those that
    /// `purpose` asks for.
    fn compile_all(
        &mut self,
        package: &OtherPackage,
        purpose: Purpose<'_>,
        scratch: &Path,
    ) -> Result<Vec<Generated>, String> {
        let (script, generator) = package.script();
        self.inputs.extend(package.manifests().iter().chain([&script]).cloned());
        let name = script.display().to_string();
        let text =
            fs::read_to_string(&script).map_err(|error| format!("can't read {name}: {error}"))?;
        let invocations = build_script::read(&text, &generator, &name)
            .map_err(|(problem, help)| format!("{problem}\n{help}"))?;

        // Of several services that share an error type, the generator lets one implement it.
        let is_alone = invocations.len() == 1 || matches!(purpose, Purpose::Copy(_));
        let mut clients = Vec::new();
        for (builder, file) in invocations {
            let builder = tooling::only_client(package.adopt(builder)).out_dir(scratch);
            let builder = if is_alone { builder.errors(true) } else { builder };
            clients.push(self.compile(builder, &file)?);
        }

        if let Purpose::Copy(service) = purpose {
            clients.retain(|client| client.service.name == service);
        }
        Ok(clients)
    }

    /// Puts each client into a module, and adds copies of the package's items that they need.
    fn assemble(
        &mut self,
        package: &OtherPackage,
        purpose: Purpose<'_>,
        clients: Vec<Generated>,
    ) -> Result<(), String> {
        let Some(first) = clients.first() else {
            return Err(format!("{} has no such service", package.name()));
        };
        let mut tree = self.tree_of(package, first)?;
        let shares_claims = package.has_feature("identity");

        let mut stand_ins = BTreeSet::new();
        let mut modules = TokenStream::new();
        // The code that is searched for the items to copy.
        let mut needs = TokenStream::new();
        for (index, Generated { service, mut file, .. }) in clients.into_iter().enumerate() {
            stand_ins.extend(stand_in::declare(&mut tree, &service, &package.dependencies())?);
            if matches!(purpose, Purpose::Link) {
                mock::add(&mut file, &service, &package.runtime());
                let runtime = format_ident!("{}", package.runtime());
                if service.has_callers() {
                    modules.extend(quote!(::#runtime::with_identity!();));
                }
                if shares_claims {
                    needs.extend(claims(&mut tree, &service));
                }
            }

            let number = if index == 0 { String::new() } else { format!("_{}", index + 1) };
            let module = format_ident!("generated_client{number}");
            let items = file.items;
            needs.extend(quote!(#(#items)*));
            modules.extend(quote!(pub use #module::*; mod #module { #(#items)* }));
            self.services.push(service.name);
        }

        let (types, mut used) = extract::needed_by(&mut tree, needs, &stand_ins, shares_claims);
        used.insert(package.runtime());
        self.dependencies.extend(
            package.dependencies().into_iter().filter(|dependency| used.contains(dependency)),
        );
        self.code = quote!(#types #modules);
        Ok(())
    }

    fn compile(&mut self, builder: Builder, source: &str) -> Result<Generated, String> {
        let output = match builder.try_compile(source) {
            Ok(output) => output,
            Err(Error::Service(diagnostics)) => return Err(report(&diagnostics)),
            Err(error) => return Err(error.to_string()),
        };
        if output.diagnostics.has_errors() {
            return Err(report(&output.diagnostics));
        }
        self.inputs.extend(output.inputs);

        let mut files = output.files.iter().map(|(path, _)| path);
        let rust_file = files.find(|path| path.extension().is_some_and(|ending| ending == "rs"));
        let (Some(service), Some(rust_file)) = (output.service, rust_file) else {
            return Err(format!("{source} declares no service"));
        };

        // If only a binary includes the code, its paths start with the library's name. The copied
        // items are in `crate`, so generate it again with that prefix.
        if let [library, module @ .., _] = &paths::split(&service.rust)[..]
            && library != "crate"
        {
            let module = [&["crate".to_owned()], module].concat().join("::");
            return self.compile(builder.module(module), source);
        }

        let code = fs::read_to_string(rust_file).map_err(|error| error.to_string())?;
        let file = syn::parse_file(&code)
            .map_err(|error| format!("can't parse the generated client: {error}"))?;
        Ok(Generated { service, builder, file })
    }

    /// Reads all modules of the crate that declares a service.
    fn tree_of(&mut self, package: &OtherPackage, client: &Generated) -> Result<Modules, String> {
        let path = paths::split(&client.service.rust);
        for root in package.crate_roots() {
            let mut tree = package.tree(&root, &client.builder);
            let (module, _) = tree
                .load(&root, vec!["crate".to_owned()], None)
                .map_err(|_| format!("can't read {} as UTF-8 text", root.display()))?;
            self.inputs.extend(tree.sources.watched().map(Path::to_owned));
            if tree.broken {
                return Err(report(&Diagnostics::new(tree.sources, tree.diagnostics)));
            }
            if matches!(tree.resolve(module, &path), Some(Resolved::Item(_))) {
                return Ok(tree);
            }
        }
        Err(format!("`{}` is not in the module tree of {}", client.service.rust, package.name()))
    }
}

/// Returns the path of a service's principal, if a token can hold that type.
fn claims(tree: &mut Modules, service: &Service) -> Option<TokenStream> {
    let path = service.caller()?;
    let root = tree.ids().next()?;
    let Resolved::Item(id) = tree.resolve(root, &paths::split(path))? else { return None };
    let syn::Item::Struct(claims) = &*tree.item(id) else { return None };
    let derives = attributes::arguments(&claims.attrs, "derive");
    let is_deserializable = attributes::find(&derives, &["Deserialize"]).is_some();
    if is_deserializable { format!("{path};").parse().ok() } else { None }
}

/// Renders the errors among the diagnostics.
fn report(diagnostics: &Diagnostics) -> String {
    let errors = diagnostics.iter().filter(|diagnostic| diagnostic.severity == Severity::Error);
    let errors: Vec<_> = errors.map(|error| diagnostics.render(error)).collect();
    format!("the service has errors\n{}", errors.join("\n"))
}
