//! Reads the cases in the text files of this folder.
//!
//! Blank lines separate the cases, and `«old→new»` is an edit. `#[data]` stands for the usual derives.
//! A line is a Rust item, unless it begins with one of these keys:
//!
//! | Key | Value |
//! |---|---|
//! | `help:` | a part of the advice that the source gets before the edits |
//! | `trait:` | the attributes of the trait |
//! | `method:` | a member of the trait. Default: a method that returns its body, of the type `T`. |
//! | `build:` | calls of the builder |
//! | `sends:` | the JSON of a `T`, as serde writes it after the edits |

use std::fs;

use crate::packages::root;

const ECHO: &str = "async fn post_echo(&self, #[body] value: T) -> Result<T> { Ok(value) }";
const DERIVES: &str = "#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]";

#[derive(Default)]
pub(super) struct Case {
    /// The file and the line, as the name of a module.
    pub(super) name: String,
    pub(super) helps: Vec<String>,
    pub(super) sends: Vec<String>,
    attributes: String,
    methods: String,
    items: String,
    options: String,
}

/// The state of a case.
#[derive(Clone, Copy)]
pub(super) enum Stage {
    Mistaken,
    Mended,
}

/// Reads the file `topic.txt`.
pub(super) fn read(topic: &str) -> Vec<Case> {
    let path = root().join(format!("tests/projects/tests/packages/advice/{topic}.txt"));
    let mut cases = Vec::new();
    let mut number = 1;
    for block in fs::read_to_string(path).unwrap().split("\n\n") {
        let mut case = Case { name: format!("{topic}_{number}"), ..Case::default() };
        for line in block.lines() {
            match line.split_once(": ") {
                Some(("help", help)) => case.helps.push(help.to_owned()),
                Some(("sends", json)) => case.sends.push(json.to_owned()),
                Some(("trait", attributes)) => case.attributes += attributes,
                Some(("method", method)) => case.methods += &format!("{method}\n"),
                Some(("build", calls)) => case.options += calls,
                _ => case.items += &format!("{line}\n"),
            }
        }
        number += block.lines().count() + 1;
        cases.push(case);
    }
    cases
}

impl Case {
    pub(super) fn source(&self, stage: Stage) -> String {
        let Self { attributes, items, .. } = self;
        let methods = if self.methods.is_empty() { ECHO } else { &self.methods };
        let source = format!(
            "use doudou_rt::Result;\nuse serde::{{Deserialize, Serialize}};\n\
             #[doudou_rt::service]\n{attributes}\npub trait Svc {{\n{methods}}}\n{items}"
        );
        self.at(stage, &source).replace("#[data]", DERIVES)
    }

    pub(super) fn options(&self, stage: Stage) -> String {
        self.at(stage, &self.options)
    }

    pub(super) fn has_client(&self) -> bool {
        !self.options(Stage::Mended).contains(".client(false)")
    }

    /// Returns a text before or after its edits. `crate::here` is the module of the case.
    fn at(&self, stage: Stage, text: &str) -> String {
        let mut parts = text.split('«');
        let mut result = parts.next().unwrap().to_owned();
        for part in parts {
            let (edit, rest) = part.split_once('»').unwrap();
            let (old, new) = edit.split_once('→').unwrap();
            result += match stage {
                Stage::Mistaken => old,
                Stage::Mended => new,
            };
            result += rest;
        }
        result.replace("crate::here", &format!("crate::{}", self.name))
    }
}
