//! Errors outside the trait are reported at the user's own line, in each of cargo's formats.

use super::{Package, SERVICE, cargo, place};

/// A request with a mistake in line 4. No macro of doudou sees this struct.
const WRONG_REQUEST: &str = "\
#[derive(serde::Serialize, serde::Deserialize)]
pub struct Query {
    /// 数量
    #[serde(flatten)]
    pub copies: u32,
}
";

fn with_wrong_request(name: &str) -> Package {
    let service = SERVICE.replacen("id: u64", "query: vo::Query", 1).replace("get_user", "find");
    let package = Package::with(name, &format!("pub mod vo;\n{service}"));
    package.write("src/svc/vo.rs", WRONG_REQUEST);
    package
}

#[test]
fn a_mistake_in_a_plain_struct_is_marked_once_until_it_is_corrected() {
    let package = with_wrong_request("marked");
    let check = package.check();
    assert!(!check.success);
    let [mistake, summary] = check.found()[..] else { panic!("{}", check.rendered()) };
    let (file, line, _) = place(mistake);
    assert_eq!((file, line), ("src/svc/vo.rs", 4), "{mistake}");
    assert!(!mistake["rendered"].as_str().unwrap().contains('\u{1b}'), "{mistake}");
    assert_eq!(summary["message"], "can't generate `Usersvc`: fix the error in src/svc/vo.rs");

    package.edit("src/svc/vo.rs", "#[serde(flatten)]", "");
    assert_eq!(package.check_ok().rendered(), "");
}

#[test]
fn a_terminal_shows_the_mistake_once_in_the_format_that_was_asked_for() {
    let package = with_wrong_request("marked-in-terminal");
    let printed =
        |arguments: &[&str]| String::from_utf8(cargo(&package.dir, arguments).stderr).unwrap();

    // The library and its tests are two runs of rustc.
    let long = printed(&["check", "--all-targets"]);
    assert_eq!(long.matches("--> src/svc/vo.rs:4:").count(), 1, "{long}");
    assert!(long.contains("4 |     #[serde(flatten)]") && !long.contains('\u{1b}'), "{long}");

    let short = printed(&["check", "--message-format", "short"]);
    let is_mistake =
        |line: &&str| line.starts_with("src/svc/vo.rs:4:") && line.contains(": error: ");
    assert_eq!(short.lines().filter(is_mistake).count(), 1, "{short}");

    let documented = printed(&["doc", "--no-deps"]);
    assert_eq!(documented.matches("--> src/svc/vo.rs:4:").count(), 1, "{documented}");
}

#[test]
fn a_mistake_in_the_manifest_is_marked_there() {
    let package = Package::with("marked-manifest", SERVICE);
    package.edit(
        "Cargo.toml",
        "[workspace]",
        "[package.metadata.doudou]\ndeclarations = \"missing\"\n[workspace]",
    );
    let check = package.check();
    assert_eq!(place(check.found()[0]).0, "Cargo.toml", "{}", check.rendered());
}

#[test]
fn a_wrong_option_names_its_line_in_the_build_script() {
    let package = Package::with("marked-script", SERVICE);
    package.edit("build.rs", ".client(false)", ".name(\"../svc\")");
    let check = package.check();
    assert!(check.errors.contains("--> build.rs:2:"), "{}", check.errors);
}
