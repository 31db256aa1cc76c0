//! The source of the doudou crates. New projects use the source of this command, so that both
//! have the same version.

use std::path::{Path, PathBuf};
use std::{env, fs};

use serde_json::Value;
use url::Url;

use crate::files;
use crate::outcome::{Result, failure};
use crate::template::quoted;
use crate::tools::shell_word;

#[derive(PartialEq)]
pub(crate) enum Origin {
    /// The root of a checkout.
    Path(PathBuf),
    Git {
        url: String,
        commit: Option<String>,
    },
    Registry,
}

impl Origin {
    /// Finds the source of this program in cargo's installation record. Without a record, it is
    /// the checkout in which the program was built.
    pub(crate) fn of_command() -> Result<Self> {
        let origin = Self::installed().or_else(|| Self::above(env!("CARGO_MANIFEST_DIR").as_ref()));
        origin.ok_or_else(|| {
            failure!("the source from which this command was built no longer exists")
                .help("name a checkout or a git repository of doudou: --doudou PATH|URL")
        })
    }

    fn installed() -> Option<Self> {
        let record = env::current_exe().ok()?.parent()?.parent()?.join(".crates2.json");
        let record: Value = serde_json::from_slice(&fs::read(record).ok()?).ok()?;
        let key = record["installs"].as_object()?.keys().find(|key| key.starts_with("doudou "))?;
        Self::of_source_id(key.split_once('(')?.1.strip_suffix(')')?)
    }

    /// Parses a source id of cargo, such as `git+URL?rev=abc#abcdef`.
    pub(crate) fn of_source_id(id: &str) -> Option<Self> {
        let (kind, url) = id.split_once('+')?;
        let mut url = Url::parse(url).ok()?;
        match kind {
            "path" => Self::above(&url.to_file_path().ok()?),
            "git" => {
                let rev = url.query_pairs().find(|(key, _)| key == "rev").map(|it| it.1.into());
                let commit = url.fragment().map(str::to_owned).or(rev);
                url.set_query(None);
                url.set_fragment(None);
                Some(Self::Git { url: url.into(), commit })
            }
            _ => Some(Self::Registry),
        }
    }

    /// Finds the checkout that contains a folder.
    pub(crate) fn above(folder: &Path) -> Option<Self> {
        let root = folder.ancestors().find(|root| root.join("doudou-rt/Cargo.toml").is_file())?;
        Some(Self::Path(root.to_owned()))
    }

    /// Parses the value of `--doudou`: a path, `URL` or `URL#COMMIT`.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let origin = match text.contains("://") {
            true => Self::of_source_id(&format!("git+{text}")),
            false => Self::above(&files::absolute(text.as_ref())?),
        };
        origin.ok_or_else(|| {
            failure!("`{text}` is neither a checkout of doudou nor a URL")
                .help("name the folder that contains doudou-rt, or an https:// or ssh:// URL")
        })
    }

    /// Returns the keys that locate one of the crates in a Cargo.toml.
    pub(crate) fn dependency(&self, name: &str) -> String {
        match self {
            Self::Path(root) => format!("path = {}", quoted(&root.join(name).to_string_lossy())),
            Self::Git { url, commit: None } => format!("git = {}", quoted(url)),
            Self::Git { url, commit: Some(commit) } => {
                format!("git = {}, rev = {}", quoted(url), quoted(commit))
            }
            Self::Registry => format!("version = {}", quoted(env!("CARGO_PKG_VERSION"))),
        }
    }

    /// Returns the folder or URL at which the documentation can be read.
    pub(crate) fn location(&self) -> String {
        match self {
            Self::Path(root) => root.display().to_string(),
            Self::Git { url, .. } => url.clone(),
            Self::Registry => "a checkout of doudou".to_owned(),
        }
    }

    /// Returns the command line that installs the `doudou-ddl` that matches this command.
    pub(crate) fn ddl_install_command() -> String {
        let source = match Self::of_command() {
            Ok(Self::Path(root)) => {
                format!(
                    "--path {} --profile tool",
                    shell_word(&root.join("doudou-ddl").to_string_lossy())
                )
            }
            Ok(Self::Git { url, commit }) => {
                let rev = commit.map(|commit| format!(" --rev {commit}")).unwrap_or_default();
                format!("--git {}{rev} doudou-ddl --profile tool", shell_word(&url))
            }
            // A packed crate has none of the workspace's profiles.
            Ok(Self::Registry) | Err(_) => "doudou-ddl --debug".to_owned(),
        };
        format!("cargo install --locked {source}")
    }
}
