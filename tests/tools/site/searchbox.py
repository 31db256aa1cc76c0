#!/usr/bin/env python3
"""Checks in Chromium that mdBook's search finds a page of the manual's site.

usage: searchbox.py FOLDER
"""

import json
import subprocess
import sys
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

BROWSER = Path(__file__).resolve().parents[1] / "browser/open"
WORD, PAGE = "webhooks", "/guides/webhooks.html"
RESULTS = "[...document.querySelectorAll('#mdbook-searchresults a')].map(link => link.pathname)"


class Handler(SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


def main(folder: str) -> None:
    server = ThreadingHTTPServer(("127.0.0.1", 0), partial(Handler, directory=folder))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    steps = ["--wait", f"for '{WORD}'", "--evaluate", RESULTS]
    url = f"http://127.0.0.1:{server.server_port}/?search={WORD}"
    report = json.loads(subprocess.check_output([BROWSER, url, "--timeout", "120", *steps]))
    assert PAGE in report["read"][0], report
    assert not report["console_errors"] and not report["foreign_requests"], report
    print("the search box works")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
