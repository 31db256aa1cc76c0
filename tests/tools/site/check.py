#!/usr/bin/env python3
"""Checks that the links and pictures of the manual's site lead to existing files and anchors.

usage: check.py FOLDER
"""

import sys
from functools import cache
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    """The anchors and the link targets of a page."""

    def __init__(self, path: Path):
        super().__init__()
        self.anchors, self.links = set(), []
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag, attributes):
        for name, value in attributes:
            if name == "id":
                self.anchors.add(unquote(value))
            elif (tag, name) in [("a", "href"), ("img", "src")]:
                self.links.append(value)


def main(folder: Path) -> int:
    # The page for printing repeats all others, and rustdoc checks the links of the API pages.
    skipped = ["print.html", "api"]
    pages = [path for path in folder.rglob("*.html") if path.relative_to(folder).parts[0] not in skipped]
    read = cache(Page)
    broken, count = [], 0
    for path in pages:
        for link in read(path).links:
            url = urlsplit(link)
            if url.scheme or url.netloc:
                continue
            count += 1
            target = (path.parent / unquote(url.path)).resolve() if url.path else path
            if target.is_dir():
                target /= "index.html"
            anchor = unquote(url.fragment)
            if not target.exists() or (anchor and anchor not in read(target).anchors):
                broken.append(f"{path.relative_to(folder)}: {link}")
    print(f"{len(pages)} pages, {count} links, {len(broken)} broken", *broken, sep="\n")
    return 1 if broken or not count else 0


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve()))
