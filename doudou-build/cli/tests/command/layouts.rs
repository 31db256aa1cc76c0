//! Client crates for random layouts of modules, globs and re-exports.

use std::fmt::Write as _;

use doudou_test_support::numbers::Numbers;

use crate::support::Folder;

const LAYOUTS: usize = 40;
const MODULES: usize = 6;

/// A tree of modules. Each has the type `T` with its number, whose fields have earlier types.
struct Layout {
    /// The path of each module. The first is the root of the layout.
    paths: Vec<String>,
    parents: Vec<usize>,
    code: Vec<String>,
    /// The paths by which every module can name each type.
    routes: Vec<Vec<String>>,
}

impl Layout {
    fn new(root: &str, numbers: &mut Numbers) -> Self {
        let mut paths = vec![format!("crate::{root}")];
        let mut parents = vec![0];
        for module in 1..MODULES {
            // Most trees are flat, so that siblings import each other through their parent.
            parents.push(if numbers.next(3) == 0 { numbers.next(module) } else { 0 });
            paths.push(format!("{}::m{module}", paths[parents[module]]));
        }
        let code = vec![String::new(); MODULES];
        let mut layout = Self { paths, parents, code, routes: Vec::new() };
        for module in 0..MODULES {
            layout.declare(module, numbers);
        }
        layout
    }

    fn declare(&mut self, module: usize, numbers: &mut Numbers) {
        let mut fields = String::new();
        for other in 0..module {
            if numbers.next(2) == 0 {
                let name = self.import(module, other, numbers);
                write!(fields, "pub m{other}: Option<Box<{name}>>, ").unwrap();
            }
        }
        let derive = match numbers.next(2) {
            0 => "serde::Serialize, serde::Deserialize".to_owned(),
            _ => {
                self.code[module] +=
                    &format!("use serde::{{Deserialize as De{module}, Serialize}};");
                format!("Serialize, De{module}")
            }
        };
        self.code[module] += &format!("#[derive({derive})] pub struct T{module} {{ {fields} }}");
        self.export(module, numbers);
    }

    /// Re-exports a module's type from some of its ancestors.
    fn export(&mut self, module: usize, numbers: &mut Numbers) {
        let mut name = format!("T{module}");
        let mut routes = vec![format!("{}::{name}", self.paths[module])];
        let mut child = module;
        while child > 0 && numbers.next(4) > 0 {
            let parent = self.parents[child];
            self.code[parent] += &match numbers.next(3) {
                0 => {
                    let old = std::mem::replace(&mut name, format!("T{module}In{parent}"));
                    format!("pub use self::m{child}::{old} as {name};")
                }
                _ => format!("pub use m{child}::*;"),
            };
            routes.push(format!("{}::{name}", self.paths[parent]));
            child = parent;
        }
        self.routes.push(routes);
    }

    /// Makes the type of `other` known in `module`, and returns how to write it there.
    fn import(&mut self, module: usize, other: usize, numbers: &mut Numbers) -> String {
        let routes = &self.routes[other];
        // The outermost re-export is the usual choice.
        let route = routes[numbers.next(routes.len() + 2).min(routes.len() - 1)].clone();
        let (home, name) = route.rsplit_once("::").unwrap();
        let home = if home == self.paths[self.parents[module]] { "super" } else { home };
        let alias = format!("T{other}For{module}");
        let (import, written) = match numbers.next(5) {
            0 => (String::new(), format!("{home}::{name}")),
            1 => (format!("use {home}::{name};"), name.to_owned()),
            2 => (format!("use {home}::{name} as {alias};"), alias),
            3 if home != "super" => {
                let alias = alias.to_lowercase();
                (format!("use {home} as {alias};"), format!("{alias}::{name}"))
            }
            _ => (format!("use {home}::*;"), name.to_owned()),
        };
        self.code[module] += &import;
        written
    }

    fn render(&self, module: usize) -> String {
        let mut text = self.code[module].replace(';', ";\n");
        for child in (1..MODULES).filter(|child| self.parents[*child] == module) {
            write!(text, "\npub mod m{child} {{ {} }}", self.render(child)).unwrap();
        }
        text
    }
}

/// Returns the modules of all layouts, and a service that returns two types of each.
fn sources() -> (String, String) {
    let mut numbers = Numbers(1);
    let mut modules = String::new();
    let mut methods = String::new();
    for index in 0..LAYOUTS {
        let layout = Layout::new(&format!("layouts::l{index}"), &mut numbers);
        writeln!(modules, "pub mod l{index} {{ {} }}", layout.render(0)).unwrap();
        for module in [MODULES - 2, MODULES - 1] {
            let route = layout.routes[module].last().unwrap();
            writeln!(methods, "async fn get_l{index}_m{module}(&self) -> Result<{route}>;")
                .unwrap();
        }
    }
    let service = format!(
        "use doudou_rt::Result;
        use crate::layouts::ids::*;
        #[doudou_rt::service]
        pub trait Layouts {{
            #[get(\"/things/{{id}}\")]
            async fn get_thing(&self, id: ThingId) -> Result<Thing>;
            {methods}
        }}"
    );
    (format!("#![allow(unused_imports)]\n{modules}{OTHERS}"), service)
}

/// A macro's ids, and the variants, statics and functions that serde's attributes lead to.
const OTHERS: &str = r#"
pub mod ids {
    macro_rules! id {
        ($($name:ident),*) => {$(
            #[derive(Clone, serde::Serialize, serde::Deserialize)]
            pub struct $name(pub String);
        )*};
    }
    id!(ThingId, OwnerId);

    impl std::fmt::Display for OwnerId {
        fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            formatter.write_str(&self.0)
        }
    }

    use super::sizes::{self, Size};

    #[derive(serde::Serialize, serde::Deserialize)]
    pub struct Thing {
        pub owner: OwnerId,
        #[serde(default = "super::chains::least")]
        pub least: Size,
        #[serde(default = "sizes::usual")]
        pub size: Size,
    }
}
pub mod sizes {
    use self::Size::Large;
    use super::names::*;

    #[derive(Clone, Copy, serde::Serialize, serde::Deserialize)]
    pub enum Size { Tiny, Small, Large }

    pub fn usual() -> Size {
        use_first([Small, Large])
    }

    fn use_first(all: [Size; 2]) -> Size {
        if IS_TINY { tiny() } else { all[0] }
    }
}
mod chains {
    use std::cmp::Ordering;
    use Ordering::*;
    use super::outer::{Tiny, mem::*};
    use super::sizes::Size;

    pub fn least() -> Size {
        if size_of_val(&Less) > 0 { Tiny } else { replace(&mut Size::Small, Tiny) }
    }
}
mod outer {
    pub use super::sizes::Size::*;
    pub use std::mem;
}
mod names {
    pub use super::sizes::Size::Small;
    use super::sizes::Size::{self, *};

    pub static IS_TINY: bool = false;

    pub fn tiny() -> Size {
        Tiny
    }
}
"#;

#[test]
fn the_client_crate_compiles_for_each_layout() {
    let folder = Folder::workspace(&["maze"]);
    let (modules, service) = sources();
    folder.write("maze/src/layouts.rs", &modules);
    folder.write("maze/src/walls.rs", &service);
    folder.replace(
        "maze/src/lib.rs",
        "pub mod svc;",
        "pub mod layouts;\npub mod svc;\npub mod walls;\n\
         doudou_rt::include_service!(pub mod walls_api, \"walls\");",
    );
    folder.replace(
        "maze/build.rs",
        "fn main() {",
        r#"fn main() {
            let id = doudou_build::ExternType::string();
            doudou_build::configure().extern_type("id!", id).compile("walls.rs");"#,
    );
    folder.run(0, "doudou generate -p maze --service Layouts -c sdk");
    folder.run(0, "cargo build -p maze -p maze-client --lib");
}
