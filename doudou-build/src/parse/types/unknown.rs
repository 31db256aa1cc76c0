//! Diagnostics for types that cannot be resolved or have no schema.

use syn::spanned::Spanned;

use crate::parse::habits::Habit;
use crate::parse::inspect::{last_name, types_of};
use crate::parse::modules::{ItemId, ModuleId};
use crate::parse::state::{Types, unreadable};

/// Supported types that need an import, by module.
const IMPORTS: [(&str, &[&str]); 15] = [
    ("bytes", &["Bytes"]),
    ("chrono", &["DateTime", "NaiveDate", "NaiveDateTime", "NaiveTime", "Utc"]),
    (
        "doudou_rt",
        &["Base64", "Context", "Download", "Error", "EventStream", "HttpDate", "Maybe", "Upload"],
    ),
    ("indexmap", &["IndexMap", "IndexSet"]),
    ("rust_decimal", &["Decimal"]),
    ("serde_json", &["Value"]),
    ("std::borrow", &["Cow"]),
    ("std::collections", &["BTreeMap", "BTreeSet", "HashMap", "HashSet", "VecDeque"]),
    ("std::net", &["IpAddr", "Ipv4Addr", "Ipv6Addr"]),
    ("std::num", &["NonZero"]),
    ("std::sync", &["Arc"]),
    ("std::time", &["Duration"]),
    ("ulid", &["Ulid"]),
    ("url", &["Url"]),
    ("uuid", &["Uuid"]),
];

impl Types<'_> {
    /// Reports a type name that does not resolve.
    pub(crate) fn unknown<T>(&mut self, module: ModuleId, path: &syn::Path) -> Option<T> {
        let name = last_name(path);
        let help = self.unknown_type_help(module, path, &name);
        self.refuse(module, path.span(), format!("unknown type `{name}`"), Some(help))
    }

    /// Returns the most likely fix for a path that does not resolve. `name` is its last segment.
    fn unknown_type_help(&mut self, module: ModuleId, path: &syn::Path, name: &str) -> String {
        let declared = self.paths_to_types(module, name);
        let in_scope = self.modules.names_in_scope(module).chain(["String", "Option", "Vec"]);
        let similar =
            self.modules.suggestions.closest(name, in_scope.filter(|other| *other != name));

        if !declared.is_empty() {
            return if path.segments.len() == 1 {
                format!("write `use {};`", declared.join(";` or `use "))
            } else {
                format!("did you mean `{}`?", declared.join("` or `"))
            };
        }
        if let Some((from, _)) = IMPORTS.iter().find(|(_, names)| names.contains(&name)) {
            return format!("write `use {from}::{name};`");
        }
        if !types_of(path).is_empty()
            && let Some(habit) = Habit::find(name)
        {
            let cure = habit.around(path).cure;
            return format!("if it is the `{name}` of axum or actix-web, {cure}");
        }

        match similar {
            Some(similar) if self.modules.has_macros(module) => {
                format!("unless you meant `{similar}`, {}", Habit::named("+generated").cure)
            }
            Some(similar) => format!("did you mean `{similar}`?"),
            None if path.segments.len() > 1 || self.modules.has_macros(module) => {
                Habit::named("+generated").cure.to_owned()
            }
            None if self.modules.has_globs(module) => format!(
                "declare it, or import it by name (`use …::{name};`): the build script can't \
                 see what `*` imports from another crate, unless `.extern_type(…)` has its full path"
            ),
            None => "declare it in this crate, or import it with `use`".to_owned(),
        }
    }

    /// Returns the paths of up to three types with this name in the other modules of the crate.
    fn paths_to_types(&mut self, module: ModuleId, name: &str) -> Vec<String> {
        self.load_crate();
        let items: Vec<ItemId> =
            self.modules.declarations(name).filter(|id| id.0 != module).take(3).collect();
        let mut paths = Vec::new();
        for id in items {
            let public = self.modules.reach(id);
            paths.push(public.unwrap_or_else(|| self.modules.path_to(id.0, name)));
        }
        paths
    }

    /// Reports an external type without a schema. `name` is its canonical path.
    pub(crate) fn unsupported<T>(
        &mut self,
        module: ModuleId,
        path: &syn::Path,
        name: &str,
    ) -> Option<T> {
        let argument_habit = types_of(path).into_iter().find_map(Habit::of_syntax);
        let (message, help) = match name {
            "Result" | "doudou_rt::Result" | "std::result::Result" | "std::pin::Pin"
                if let Some(habit) = argument_habit =>
            {
                ("this type has no schema", habit.cure)
            }
            "std::sync::Mutex"
            | "std::sync::RwLock"
            | "tokio::sync::Mutex"
            | "tokio::sync::RwLock" => (
                "a lock has no schema",
                "if it is state, keep it in the type that implements the service; otherwise write the inner type",
            ),
            "doudou_rt::Context" => (
                "a `Context` is always there, and can only be the first parameter",
                "take it without the `Option` or any other wrapper: `context: Context`",
            ),
            "doudou_rt::EventStream" => {
                ("`EventStream` needs the type of its events", "write `EventStream<Note>`")
            }
            "doudou_rt::Bytes" => ("`doudou_rt` has no `Bytes`", "write `bytes::Bytes`"),
            "doudou_rt::Body" | "doudou_rt::Response" => (
                "a method can't take or return a raw HTTP message",
                "take `#[body(bytes)] data: Vec<u8>`, or return a `Download`",
            ),
            "doudou_rt::Error" | "doudou_rt::Problem" => {
                ("an error can't be used as data", "return it as the `Err` of the method")
            }
            "Result" | "doudou_rt::Result" | "std::result::Result" => (
                "a `Result` can only be the return type of a method",
                "write the plain type, also for the events of a stream, or declare an enum for the outcomes",
            ),
            "std::num::NonZero" => ("`NonZero` needs an integer type", "write `NonZero<u32>`"),
            "doudou_rt::db::Json" | "doudou_db::Json" if self.in_signature => {
                ("`db::Json<T>` is the type of a column, not of an API", "write `T`")
            }
            "doudou_rt::db::Json" | "doudou_db::Json" => (
                "`db::Json<T>` is the type of a column, not of an API",
                "give the field the type `T`; in a table, put `#[sqlx(json)]` on it",
            ),
            _ if name.starts_with("prost::alloc::") => (
                "this is prost's path to a standard type",
                "write its plain name, such as `String`",
            ),
            "str" => ("`str` has no fixed size", "write `String`"),
            _ if name.starts_with("Self::") => (
                "an associated type has no schema",
                "write the type itself; a stream is a `doudou_rt::EventStream<T>`",
            ),
            _ if !name.contains("::") => return self.unknown(module, path),
            _ if name.split("::").next() == self.modules.library.as_deref() => (
                "this type is in the package's library, which is another crate: its schema is unknown",
                "move the service to the library (`pub mod svc;` in lib.rs, not in main.rs), and \
                 start the type's path with `crate::`",
            ),
            _ if let Some(habit) = Habit::of_path(name) => {
                let habit = habit.around(path);
                return self.refuse(
                    module,
                    path.span(),
                    format!("`{name}` {}", habit.problem),
                    Some(habit.cure.into()),
                );
            }
            _ if name.starts_with("sqlx::postgres::types::") => (
                "this is the type of a column, not of an API",
                "give the API a struct with plain types, such as `Duration` or `Decimal`, and convert the row",
            ),
            _ if ["actix", "axum", "http::", "hyper::", "tonic", "tower"]
                .iter()
                .any(|family| name.starts_with(family)) =>
            {
                (
                    "this type of another framework has no schema",
                    "take or return the data as a plain type (raw bytes are `#[body(bytes)]` or a `Download`), read the raw request from a `Context`, and keep state in the implementation",
                )
            }
            _ => {
                let cause = if self.modules.is_path_dependency(name.split("::").next()?) {
                    "isn't written in its crate's source, or needs a feature that is off"
                } else {
                    "is declared in a crate that isn't a path dependency"
                };
                let (message, help) = unreadable(name, cause, name, None);
                let help = format!(
                    "if it implements serde's traits, {help}. Otherwise send a type of your own, and \
                     keep state in the implementation"
                );
                return self.refuse(module, path.span(), message, Some(help));
            }
        };
        self.refuse(module, path.span(), message, Some(help.to_owned()))
    }

    /// Reports a type that a macro declares, and that build.rs doesn't describe. `call` is as in `id!`.
    pub(super) fn declared_by_macro<T>(
        &mut self,
        module: ModuleId,
        path: &syn::Path,
        call: &str,
    ) -> Option<T> {
        let cause = format!("is declared by the macro `{call}`");
        let (message, help) = unreadable(&last_name(path), &cause, call, None);
        self.refuse(
            module,
            path.span(),
            message,
            Some(format!("{help}. That covers all its types")),
        )
    }
}
