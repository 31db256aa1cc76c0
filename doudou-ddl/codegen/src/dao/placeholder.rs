//! Writes stand-ins for the ORM of a domain with errors, so that code which uses it gets no
//! errors of its own.
//!
//! rustc doesn't report paths that fail in a module with a `compile_error!`, and accepts every use
//! of them. The module `missing` doesn't exist.

use doudou_build::syntax::identifier;
use std::collections::BTreeSet;

use crate::parse::bindings::Bindings;

pub(super) fn write(bindings: &Bindings) -> String {
    let modules: BTreeSet<_> =
        bindings.tables.iter().map(|binding| identifier(&binding.module)).collect();
    let mut text = format!(
        "pub use self::missing::{{TABLES, {}}};\n",
        modules.into_iter().collect::<Vec<_>>().join(", ")
    );
    // A private type has no path.
    let is_reachable = |path: &&String| path.contains("::");
    for row in bindings.tables.iter().map(|binding| &binding.layout.path).filter(is_reachable) {
        text += &format!(
            "impl doudou_db::Table for {row} {{
    fn shape() -> &'static doudou_db::Shape {{ loop {{}} }}
    fn bind_column(&self, _: usize) -> doudou_db::Bound {{ loop {{}} }}
}}
impl doudou_db::Keyed for {row} {{
    type Key = self::missing::Key;
    fn bind_key(_: Self::Key) -> Vec<doudou_db::Bound> {{ loop {{}} }}
}}
impl doudou_db::Read for {row} {{
    const WIDTH: usize = 0;
    fn read(_: &mut doudou_db::Cells<'_>) -> doudou_db::Result<Self> {{ loop {{}} }}
}}
"
        );
    }
    for value in bindings.values.iter().map(|binding| &binding.path).filter(is_reachable) {
        text += &format!(
            "impl doudou_db::Value for {value} {{
    fn to_bound(&self) -> doudou_db::Bound {{ loop {{}} }}
    fn from_cell(_: doudou_db::Cell<'_>) -> Result<Self, doudou_db::BoxError> {{ loop {{}} }}
}}
"
        );
    }
    text
}
