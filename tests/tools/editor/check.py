"""Edits a new project in a real rust-analyzer, as a user does in the first week.

usage: check.py TARGET
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from collections import namedtuple
from pathlib import Path

from editor import Editor

REPOSITORY = Path(__file__).resolve().parents[3]
# The server reads the generated files a moment after the build has written them.
RELOAD_SECONDS = 60

SERVICE, HANDLERS, BOOK, REVIEW = "src/svc.rs", "src/edited.rs", "src/domain/book.rs", "src/domain/review.rs"

SECOND_TABLE = """\
#[derive(Debug, Clone, doudou_rt::Table)]
pub struct Review {
    #[dd(pk, auto)]
    pub id: u64,
    #[dd(unique, type = "varchar(80)")]
    pub author: String,
    pub stars: u8,
}
"""

CALLERS = """
impl App {
    pub async fn ask(client: &crate::api::EditedClient) {
        drop(client.get_books(None).await);
        drop(crate::dao::review::STARS.eq(5));
    }
}
"""

# `line` is the line that must be marked, and `message` a part of the error there.
Mistake = namedtuple("Mistake", "file right wrong line message")
MISTAKES = [
    # `#[service]` finds this one while the user types.
    Mistake(SERVICE, '"/books/{id}"', '"/books/{id"', '#[get("/books/{id")]', "braces"),
    # The build script finds the others.
    Mistake(SERVICE, '#[post("/books")]', '#[get("/books")]', '#[get("/books")]', "same route"),
    Mistake(SERVICE, "    pub price", "    #[serde(flatten)]\n    pub price", "#[serde(flatten)]", "flatten"),
    Mistake(SERVICE, "#[status(404)]", "#[status(4040)]", "#[status(4040)]", "status"),
    Mistake(REVIEW, "unique,", "uniqe,", '#[dd(uniqe, type = "varchar(80)")]', "did you mean `unique`?"),
    Mistake(REVIEW, "stars: u8", "stars: std::time::Instant", "pub stars: std::time::Instant,", "Instant"),
    # rustc finds this one.
    Mistake(REVIEW, "stars: u8", "stars u8", "pub stars u8,", "expected"),
]


def check(condition, seen):
    if not condition:
        raise AssertionError(seen)


def eventually(read, holds):
    """Waits until the answer of `read` is one that `holds`."""
    deadline = time.monotonic() + RELOAD_SECONDS
    while not holds(answer := read()):
        check(time.monotonic() < deadline, answer)
        time.sleep(0.2)


def completes(editor, file, place, name):
    eventually(lambda: editor.completions(file, place), lambda names: name in names)


def has_no_marks(editor):
    eventually(editor.marks, lambda marks: not marks)


def completes_generated_code(editor):
    completes(editor, HANDLERS, "book::|TITLE", "PRICE")
    completes(editor, HANDLERS, "review::|STARS", "AUTHOR")
    completes(editor, HANDLERS, "client.|get_books", "get_books")


def a_new_project_has_no_marks(editor):
    has_no_marks(editor)
    completes_generated_code(editor)


def a_mistake_is_marked_at_its_line_until_it_is_corrected(editor):
    for mistake in MISTAKES:
        right = editor.texts[mistake.file]
        check(mistake.right in right, mistake)
        editor.save(mistake.file, right.replace(mistake.right, mistake.wrong, 1))

        # One line in the generated code fails the build, and points to the user's file.
        marks = [mark for mark in editor.marks() if not mark.message.startswith("can't generate")]
        check({(mark.file, mark.line) for mark in marks} == {(mistake.file, mistake.line)}, (mistake, marks))
        check(any(mistake.message in mark.message for mark in marks), (mistake, marks))
        # The server's own analysis repeats only what it finds without the build.
        check(len(marks) == 1 or mistake in (MISTAKES[0], MISTAKES[-1]), (mistake, marks))

        # Only an answer from the new generated code counts.
        time.sleep(1)
        completes_generated_code(editor)
        editor.save(mistake.file, right)
        has_no_marks(editor)


def a_column_beside_a_mistake_is_completed(editor):
    right = editor.texts[REVIEW]
    editor.save(REVIEW, right.replace("    pub stars", "    #[dd(uniqe)]\n    pub votes: u8,\n    pub stars"))
    completes(editor, HANDLERS, "review::|STARS", "VOTES")
    editor.save(REVIEW, right)


def attributes_are_explained_and_completed(editor):
    right = editor.texts[SERVICE]
    editor.type(SERVICE, right.replace("pub trait", "#[security(none)]\npub trait"))
    for file, place, explanation in [
        (SERVICE, '#[g|et("/books/{id}")]', "Routes `GET`"),
        (SERVICE, "#[sec|urity", "#[security("),
        (SERVICE, "#[sta|tus(201)]", "The HTTP status"),
        (REVIEW, "pk, au|to", "The database numbers the rows"),
        (REVIEW, "ty|pe =", "The SQL type of the column"),
    ]:
        check(explanation in (text := editor.hover(file, place)), (place, text))

    editor.type(SERVICE, right.replace("#[post(", "#[pa("))
    completes(editor, SERVICE, "#[pa|(", "patch")
    editor.type(SERVICE, right)
    editor.type(REVIEW, SECOND_TABLE.replace("unique,", "ren,"))
    completes(editor, REVIEW, "ren|,", "rename_from")
    editor.type(REVIEW, SECOND_TABLE)


def generated_items_link_to_their_declarations(editor):
    for place, explanation, link, declaration in [
        ("book::TI|TLE", "The column `title`", "[`crate::domain::Book::ti|tle`]", (BOOK, "pub title: String,")),
        ("client.get_b|ooks", "`GET /books`", "[`crate::svc::Edited::get_b|ooks`]", (SERVICE, "async fn get_books(")),
    ]:
        check(explanation in (text := editor.hover(HANDLERS, place)), (place, text))
        generated, _ = editor.definition(HANDLERS, place)
        file, line = editor.definition(generated, link)
        check(file == declaration[0] and line.startswith(declaration[1]), (place, file, line))


def the_stub_of_a_new_method_compiles(editor):
    page = (REPOSITORY / "docs/guides/editor.md").read_text()
    method, stub = re.findall(r"```rust,ignore\n(.*?)```", page, re.DOTALL)
    editor.save(SERVICE, editor.texts[SERVICE].replace("    /// Adds a book.", method + "    /// Adds a book."))
    text = editor.fixed(HANDLERS, "impl Ed|ited for App", "Implement missing members")
    check("".join(stub.split()) in "".join(text.split()), text)
    # The server needs `Send`, so this builds only if rustc still sees it.
    editor.save(HANDLERS, text)
    has_no_marks(editor)
    completes(editor, HANDLERS, "client.|get_books", "count")


STEPS = [
    a_new_project_has_no_marks,
    attributes_are_explained_and_completed,
    generated_items_link_to_their_declarations,
    a_mistake_is_marked_at_its_line_until_it_is_corrected,
    a_column_beside_a_mistake_is_completed,
    the_stub_of_a_new_method_compiles,
]


def new_project(home, target):
    command = [target / "debug/doudou", "new", "edited", "--doudou", REPOSITORY]
    subprocess.run(command, cwd=home, check=True, capture_output=True)
    project = home / "edited"
    shutil.copy(REPOSITORY / "Cargo.lock", project)
    (project / REVIEW).write_text(SECOND_TABLE)
    for file, more in ("src/domain/mod.rs", "pub mod review;\n"), (HANDLERS, CALLERS):
        (project / file).write_text((project / file).read_text() + more)
    return project


def main(target):
    # With these settings, the project shares its build with those of the command's tests.
    os.environ.update(CARGO_TARGET_DIR=str(target), CARGO_PROFILE_DEV_DEBUG="0")
    for name in "CARGO_INCREMENTAL", "RUSTC_WRAPPER":
        os.environ.pop(name, None)
    with tempfile.TemporaryDirectory(prefix="doudou-editor-") as home:
        editor = Editor(new_project(Path(home).resolve(), target))
        try:
            for file in SERVICE, HANDLERS, BOOK, REVIEW:
                editor.open(file)
            for step in STEPS:
                step(editor)
                print(f"ok: {step.__name__.replace('_', ' ')}", flush=True)
        finally:
            editor.close()


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
