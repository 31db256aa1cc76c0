#!/usr/bin/env python3
"""Copies rustdoc's pages to `api/` in the manual's site, and points the manual's links there.

usage: api.py SITE_FOLDER RUSTDOC_FOLDER

The manual links to doudou's crates on docs.rs. The copy has the same version as the manual.
"""

import re
import shutil
import sys
from pathlib import Path

# A link to a crate that doesn't have the form `CRATE/latest/PATH` breaks, so check.py reports it.
LINK = re.compile(r'href="https://docs\.rs/(?=doudou)([\w-]+/latest/)?')
INDEX = '<meta http-equiv="refresh" content="0; url=doudou_rt/index.html">\n'


def main(site: Path, rustdoc: Path) -> None:
    for page in site.rglob("*.html"):
        root = "../" * (len(page.relative_to(site).parts) - 1)
        text = LINK.sub(f'href="{root}api/', page.read_text(encoding="utf-8"))
        page.write_text(text, encoding="utf-8")
    shutil.copytree(rustdoc, site / "api", ignore=shutil.ignore_patterns(".lock"))
    (site / "api/index.html").write_text(INDEX, encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
