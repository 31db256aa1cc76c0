"""Makes a test program of the Rust blocks that the previous release ran as doctests, and of calls.rs.

`cargo test --doc` would compile the doctests of the whole workspace, or else its crates with other
features.
"""

import re
import shutil
from pathlib import Path

# The list of the manual's pages whose blocks are doctests.
PAGE_LIST = "tests/http/src/pages.rs"
READMES = [f"{folder}/README.md" for folder in ["doudou-build", "doudou-ddl", "doudou-rt", "example-svc"]]
# The files of the release that this module reads, besides the manual.
SOURCES = [PAGE_LIST, *READMES]

MANIFEST = """[package]
name = "released-blocks"
edition = "2024"

[[test]]
name = "released-blocks"
path = "main.rs"

[lints]

[features]
default = ["mysql"]
# The README of doudou-ddl asks for it.
mysql = []

[dev-dependencies]
axum = { workspace = true, features = ["ws"] }
doudou-build.workspace = true
doudou-ddl = { workspace = true, features = ["mysql"] }
doudou-rt.workspace = true
futures-util.workspace = true
serde.workspace = true
sqlx.workspace = true
tempfile.workspace = true
thiserror.workspace = true
tokio.workspace = true
tower-http = { workspace = true, features = ["fs"] }
tracing.workspace = true
"""


def modules(files: Path, page: str) -> list[str]:
    """Returns a module for each block of a page. Its test runs the block, unless that has `no_run`."""
    text = (files / page).read_text()
    found = []
    for block in re.finditer(r"^ *```rust(,no_run)?\n(.*?)^ *```", text, re.MULTILINE | re.DOTALL):
        no_run, code = block.groups()
        line = text.count("\n", 0, block.start()) + 1
        name = re.sub(r"\W", "_", f"{page.lower()}_{line}")
        if "fn main(" not in code:
            code = f"fn main() {{\n{code}}}\n"
        test = "" if no_run else "#[test]\nfn runs() -> impl std::process::Termination { main() }\n"
        found.append(f"#[allow(unused)]\nmod {name} {{\n{code}{test}}}\n")
    return found


def write_package(folder: Path, files: Path, project: str, clients: list[str]) -> None:
    """Writes the package. It depends on the example, the project and the clients in `files`."""
    pages = re.findall(r'/(docs/.*\.md)"', (files / PAGE_LIST).read_text())
    code = [module for page in pages + READMES for module in modules(files, page)]
    if len(code) < len(pages):
        raise SystemExit("error: the pages of the release have too few Rust blocks")
    folder.mkdir()
    (folder / "main.rs").write_text("mod calls;\n" + "".join(code))
    shutil.copy(Path(__file__).with_name("calls.rs"), folder)
    lines = [f'released-example-svc.path = "../{files.name}/example-svc"\n']
    lines += [f'{Path(package).name}.path = "../{files.name}/{package}"\n' for package in [project, *clients]]
    (folder / "Cargo.toml").write_text(MANIFEST + "".join(lines))
