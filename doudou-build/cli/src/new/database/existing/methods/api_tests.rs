//! Adds the tests of a table's methods to tests/api.rs.

use doudou_schema::declared::{Table, Type};
use syn::{Item, ItemFn};

use super::{Site, compact};
use crate::files::TextFile;
use crate::new::database::code::for_table;
use crate::new::database::resource::{Field, Resource};
use crate::outcome::Result;
use crate::output;
use crate::project::{Journal, Package};
use crate::template::{fill, template};

/// The library of a package, through which its tests reach the service. Empty without a library.
#[derive(Default)]
struct Library {
    /// The name of the crate in Rust code.
    name: String,
    /// The text of its root file.
    root: String,
}

impl Library {
    fn read(package: &Package) -> Result<Self> {
        let Some(target) = package.targets_of("lib").next() else { return Ok(Self::default()) };
        let root = TextFile::read(&target.src_path)?.text;
        Ok(Self { name: target.name.replace('-', "_"), root })
    }
}

impl Site<'_> {
    /// Appends tests to tests/api.rs. They write only if its `connect` uses `Db::test`.
    pub(in super::super) fn add_test(
        &self,
        resource: &mut Resource,
        table: &Table,
        journal: &mut Journal<'_>,
    ) -> Result<()> {
        let path = journal.package.folder().join("tests/api.rs");
        let library = Library::read(journal.package)?;
        if !path.exists()
            && resource.has("list")
            && let Some(text) = self.new_test_file(journal.package, &library)
        {
            journal.write(&path, &text)?;
        }

        let client = format!("{}Client", self.service.name);
        let file = TextFile::read(&path).ok();
        let connect = file.as_ref().and_then(|file| connect_function(file, &client));
        let (Some(file), Some(connect)) = (file, connect) else {
            output::warning(format!(
                "no test was added: tests/api.rs has no `async fn connect() -> {client}`"
            ));
            return Ok(());
        };

        let connect = compact(&connect);
        let has_test_database = connect.contains("Db::test(") && !connect.contains("from_env");
        let are_requests_public =
            library.root.contains(&self.module().replacen("crate::", "pub mod ", 1))
                || self.is_reexported(self.module().trim_start_matches("crate::"));
        let accepts_default_row = table.checks.is_empty()
            && resource.insertable().all(|field| accepts_default(field, table));
        if has_test_database && are_requests_public && accepts_default_row {
            resource.parts.push("writes");
        }

        let ignore = if self.is_protected() {
            "\n#[ignore = \"give the client credentials first\"]"
        } else {
            ""
        };
        let module = self.module().replacen("crate", &library.name, 1);
        let tests = for_table(
            template!("tables/test.rs.in"),
            resource,
            &[("svc", &module), ("ignore", ignore)],
        );
        journal.insert(vec![(path, vec![(file.text.len(), tests)])])
    }

    /// Returns a tests/api.rs without tests, or `None` if it couldn't create the server.
    fn new_test_file(&self, package: &Package, library: &Library) -> Option<String> {
        let can_create_state = self.is_plain && library.root.contains("::App;");
        let has_api = library.root.contains("pub mod api,") || self.is_reexported("api");
        let needs_auth = self.service.methods.iter().any(|method| !method.security.is_empty());
        // An imported project has this authenticator.
        let has_auth = (library.root.contains("pub mod auth;") || self.is_reexported("auth"))
            && TextFile::read(&package.declarations().folder().join("src/auth.rs"))
                .is_ok_and(|file| file.text.contains("pub struct Auth;"));
        let lacks_auth = needs_auth && !has_auth;
        if !can_create_state || !has_api || lacks_auth {
            return None;
        }

        let auth =
            if needs_auth { format!(", {}::auth::Auth", library.name) } else { String::new() };
        let values = [
            ("module", &*library.name),
            ("auth", &auth),
            ("Service", &self.service.name),
            ("tests", ""),
        ];
        Some(fill(template!("tables/tests.rs.in"), &values))
    }

    /// Whether the implementation's crate re-exports a module of the separate declarations.
    fn is_reexported(&self, module: &str) -> bool {
        self.crates.reexports(self.scope.tree, module)
    }
}

/// Finds `async fn connect() -> client` in a file of tests.
fn connect_function(file: &TextFile, client: &str) -> Option<ItemFn> {
    let signature = format!("asyncfnconnect()->{client}");
    file.parse_rust().ok()?.items.into_iter().find_map(|item| match item {
        Item::Fn(function) if compact(&function.sig) == signature => Some(function),
        _ => None,
    })
}

/// Whether an insert accepts `Default::default()` for a field, as the generated test sends it.
fn accepts_default(field: &Field, table: &Table) -> bool {
    let Field { column, ty, .. } = field;
    let may_be_omitted = field.in_insert().may_be_omitted();
    let is_foreign_key = table.foreign_keys.iter().any(|key| key.columns.contains(&column.name));
    if is_foreign_key {
        return may_be_omitted && column.nullable;
    }
    let is_simple = matches!(
        column.ty,
        Type::Bool | Type::Int { .. } | Type::Double | Type::Decimal | Type::Text | Type::Uuid
    );
    may_be_omitted || (is_simple && !ty.starts_with("crate::"))
}
