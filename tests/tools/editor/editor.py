"""An editor without a window: it holds files open, and talks to rust-analyzer over LSP."""

import json
import os
import queue
import subprocess
import threading
import time
from collections import namedtuple
from urllib.parse import unquote, urlparse

# Long enough for a cold build on an overloaded machine.
PATIENCE_SECONDS = 1800
# The request was cancelled, because a file changed meanwhile.
RETRY_CODES = (-32800, -32801, -32802)

# `cargo build` shares its dependencies with the other generated projects, and reports what `check` does.
CARGO = ["cargo", "build", "--quiet", "--message-format=json"]
SETTINGS = {
    "cachePriming": {"enable": False},
    "cargo": {"buildScripts": {"overrideCommand": CARGO}},
    "check": {"overrideCommand": CARGO},
    "files": {"watcher": "server"},
}
CAPABILITIES = {
    "experimental": {"serverStatusNotification": True},
    "window": {"workDoneProgress": True},
    "workspace": {"workspaceEdit": {"documentChanges": True}},
    "textDocument": {
        "codeAction": {"codeActionLiteralSupport": {"codeActionKind": {"valueSet": ["", "quickfix"]}}},
        "diagnostic": {},
        "hover": {"contentFormat": ["markdown"]},
    },
}

# An error or a warning: the file relative to the project, the text of its line, and the message.
Mark = namedtuple("Mark", "file line message")


class Editor:
    def __init__(self, folder):
        self.folder = folder
        self.texts = {}
        # What the last build on save has reported, by file.
        self.published = {}
        self.checks = 0
        self.is_idle = False
        self.last_id = 0
        self.inbox = queue.Queue()
        self.server = subprocess.Popen(["rust-analyzer"], cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=os.environ | {"RA_LOG": "error"})
        threading.Thread(target=self._listen, daemon=True).start()
        self.request(
            "initialize",
            processId=os.getpid(),
            rootUri=folder.as_uri(),
            initializationOptions=SETTINGS,
            capabilities=CAPABILITIES,
        )
        self._send(method="initialized", params={})
        self._receive_until(lambda: self.is_idle and self.checks > 0)

    def close(self):
        self.server.kill()
        self.server.wait()

    def open(self, file):
        self.texts[file] = (self.folder / file).read_text()
        document = {**self._name(file), "languageId": "rust", "version": 0, "text": self.texts[file]}
        self._send(method="textDocument/didOpen", params={"textDocument": document})

    def type(self, file, text):
        """Changes a file without saving it, and lets the server analyse the new text."""
        self.texts[file] = text
        document = {**self._name(file), "version": self.last_id}
        self._send(method="textDocument/didChange", params={"textDocument": document, "contentChanges": [{"text": text}]})
        self.request("textDocument/diagnostic", textDocument=self._name(file))

    def save(self, file, text):
        """Changes and saves a file, and waits for the build that this starts."""
        self.type(file, text)
        (self.folder / file).write_text(text)
        before = self.checks
        self._send(method="textDocument/didSave", params={"textDocument": self._name(file)})
        self._receive_until(lambda: self.checks > before and self.is_idle)

    def marks(self):
        """Returns the errors and warnings of the last build, and the server's own in the open files."""
        found = []
        for file in self.texts:
            own = self.request("textDocument/diagnostic", textDocument=self._name(file))
            found += self._marks(self.folder / file, own["items"])
        for path, items in self.published.items():
            found += self._marks(path, items)
        return found

    def hover(self, file, place):
        answer = self.request("textDocument/hover", **self._at(file, place))
        return answer["contents"]["value"] if answer else ""

    def completions(self, file, place):
        answer = self.request("textDocument/completion", **self._at(file, place))
        return [item.get("filterText", item["label"]) for item in answer["items"]] if answer else []

    def definition(self, file, place):
        """Returns the file that defines a name, and the text of the line."""
        [target] = self.request("textDocument/definition", **self._at(file, place))
        file = os.path.relpath(self._path(target["uri"]), self.folder)
        return file, self._line(file, target["range"])

    def fixed(self, file, place, title):
        """Returns the text of a file after the quick fix with this title."""
        position = self._at(file, place)["position"]
        cursor = {"start": position, "end": position}
        actions = self.request("textDocument/codeAction", textDocument=self._name(file), range=cursor, context={"diagnostics": []})
        [action] = [action for action in actions if action["title"] == title]
        text = self.texts[file]
        lines = text.splitlines(keepends=True)

        def offset(position):
            return len("".join(lines[: position["line"]])) + position["character"]

        edits = action["edit"]["documentChanges"][0]["edits"]
        for edit in sorted(edits, key=lambda edit: offset(edit["range"]["start"]), reverse=True):
            text = text[: offset(edit["range"]["start"])] + edit["newText"] + text[offset(edit["range"]["end"]) :]
        return text

    def request(self, method, **params):
        while True:
            self.last_id += 1
            self._send(id=self.last_id, method=method, params=params)
            while (answer := self._receive()).get("id") != self.last_id or "method" in answer:
                pass
            if "error" not in answer:
                return answer["result"]
            if answer["error"]["code"] not in RETRY_CODES:
                raise SystemExit(f"{method} failed: {answer['error']}")
            time.sleep(0.1)

    def _name(self, file):
        return {"uri": (self.folder / file).resolve().as_uri()}

    def _text(self, file):
        return self.texts.get(file) or (self.folder / file).read_text()

    def _line(self, file, span):
        return self._text(file).split("\n")[span["start"]["line"]].strip()

    def _path(self, uri):
        return self.folder / unquote(urlparse(uri).path)

    def _at(self, file, place):
        """`place` is a part of the file, with `|` where the cursor is."""
        text = self._text(file)
        before = text[: text.index(place.replace("|", "")) + place.index("|")].split("\n")
        return {"textDocument": self._name(file), "position": {"line": len(before) - 1, "character": len(before[-1])}}

    def _marks(self, path, items):
        file = os.path.relpath(path, self.folder)
        # Hints only repeat the secondary places of an error.
        return [Mark(file, self._line(file, item["range"]), item["message"]) for item in items if item["severity"] <= 2]

    def _send(self, **message):
        body = json.dumps({"jsonrpc": "2.0", **message}).encode()
        self.server.stdin.write(b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        self.server.stdin.flush()

    def _listen(self):
        while header := self.server.stdout.readline():
            self.server.stdout.readline()
            self.inbox.put(json.loads(self.server.stdout.read(int(header.split()[1]))))
        self.inbox.put(None)

    def _receive_until(self, condition):
        while not condition():
            self._receive()

    def _receive(self):
        message = self.inbox.get(timeout=PATIENCE_SECONDS)
        if message is None:
            raise SystemExit("rust-analyzer has ended")
        method, params = message.get("method"), message.get("params")
        if method and "id" in message:
            self._send(id=message["id"], result=None)
        elif method == "experimental/serverStatus":
            self.is_idle = params["quiescent"]
        elif method == "textDocument/publishDiagnostics":
            self.published[self._path(params["uri"])] = params["diagnostics"]
        elif method == "$/progress" and "flycheck" in params["token"] and params["value"]["kind"] == "end":
            self.checks += 1
        return message
