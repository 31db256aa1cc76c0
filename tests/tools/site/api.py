#!/usr/bin/env python3
"""Copies rustdoc's pages to `api/` in the manual's site, and links the two with each other.

usage: api.py SITE_FOLDER RUSTDOC_FOLDER

The manual links to source files, which a git host shows, and a link's title names the item:

    [text](../doudou-rt/db/src/db/handle.rs#L105 "Db::from_env")
    [text](../doudou-rt/db/src/query/select.rs#L40 "Query#limits")
    [text](../doudou-rt/db/src/db/round_trips.md#batched-reads "Db")
"""

import re
import shutil
import sys
from functools import cache, partial
from pathlib import Path

LINK = re.compile(
    r'href="(?:\.\./)+(?P<source>doudou-[^"#]+)(?:#L\d+|#(?P<anchor>[^"]+))?"'
    r' title="(?P<name>\w+)(?:::(?P<method>\w+))?(?:#(?P<heading>[\w-]+))?"'
)
MANUAL_LINK = re.compile(r'href="(?:\.\./)+docs/([^"]+)\.md"')
# The first folder that matches gives the crate that documents a source file.
CRATES = {
    "doudou-rt/db/": "doudou_db",
    "doudou-rt/": "doudou_rt",
    "doudou-build/macros/": "doudou_rt",
    "doudou-build/": "doudou_build",
    "doudou-ddl/": "doudou_ddl",
}
INDEX = '<meta http-equiv="refresh" content="0; url=doudou_rt/index.html">\n'


@cache
def api_path(rustdoc: Path, source: str, name: str, member: str) -> str:
    """Returns the page and the anchor for a link. check.py reports one that doesn't exist."""
    crate = next(crate for folder, crate in CRATES.items() if source.startswith(folder))
    pages = [*rustdoc.glob(f"{crate}/**/*.{name}.html"), *rustdoc.glob(f"**/{name}/index.html")]
    # rustdoc leaves a redirect at the private path of an item.
    texts = {page.relative_to(rustdoc): page.read_text(encoding="utf-8") for page in pages}
    pages = [page for page, text in texts.items() if page.parts[0] == crate and "http-equiv" not in text]
    if not pages:
        return f"{crate}/{name}"

    def rank(page: Path) -> tuple:
        """Of two items with one name, prefers the one that has the member, and fits the source."""
        lacks_member = not re.search(f'id="(method\\.)?{member}"', texts[page])
        is_other_kind = page.name.startswith(("derive.", "attr.")) != ("/macros/" in source)
        return lacks_member, is_other_kind, f"/{page.parent.name}" not in source, len(page.parts), page

    page = min(pages, key=rank)
    is_method = f'id="method.{member}"' in texts[page]
    return f"{page}#{'method.' * is_method}{member}".rstrip("#")


def link_to_api(rustdoc: Path, root: str, link: re.Match[str]) -> str:
    """Returns the attribute that replaces a match of `LINK`. `root` leads to the site's root."""
    member = link["heading"] or link["anchor"] or link["method"] or ""
    return f'href="{root}api/{api_path(rustdoc, link["source"], link["name"], member)}"'


def link_to_manual(site: Path, front_page: Path) -> None:
    """Points the links of a crate's front page to the site, instead of the files in `docs`."""
    text = front_page.read_text(encoding="utf-8")
    text = MANUAL_LINK.sub(lambda link: f'href="../../{link[1].replace("README", "index")}.html"', text)
    if not any((site / page).exists() for page in re.findall(r'href="\.\./\.\./([^"]+)"', text)):
        sys.exit(f"{front_page} has no link to the manual")
    front_page.write_text(text, encoding="utf-8")


def main(site: Path, rustdoc: Path) -> None:
    for page in site.rglob("*.html"):
        root = "../" * (len(page.relative_to(site).parts) - 1)
        text = page.read_text(encoding="utf-8")
        text = LINK.sub(partial(link_to_api, rustdoc, root), text)
        page.write_text(text, encoding="utf-8")
    shutil.copytree(rustdoc, site / "api", ignore=shutil.ignore_patterns(".lock"))
    for crate in set(CRATES.values()):
        link_to_manual(site, site / "api" / crate / "index.html")
    (site / "api/index.html").write_text(INDEX, encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
