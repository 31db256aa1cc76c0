//! Runs the shell commands of the Dockerfile's skeleton stage, without docker.

use crate::support::Folder;

/// Builds the stage in `skeleton/`, and returns its files with their checksums.
fn skeleton(folder: &Folder) -> String {
    let dockerfile = folder.read("shop/Dockerfile").replace("\\\n", "");
    let script = dockerfile.lines().find_map(|line| line.strip_prefix("RUN ")).unwrap();
    folder.run(0, &format!("rm -rf skeleton && cp -R shop skeleton && cd -P skeleton && {script}"));
    folder.run(0, "find skeleton -print -type f -exec cksum {} + | sort")
}

#[test]
fn the_dependency_layer_has_all_targets_and_no_code() {
    let folder = Folder::empty();
    folder.run(0, "doudou new shop");
    let package = "[package]\nname = \"common\"\nedition = \"2024\"\n";
    folder.write("shop/common/Cargo.toml", package);
    folder.write("shop/common/src/lib.rs", "code");
    folder.write("shop/tools/run it.rs", "code");
    let targets = "[[bin]]\nname = \"tool\"\npath = \"tools/run it.rs\"\n\
                   [dependencies]\ncommon.path = \"common\"\n";
    folder.write("shop/Cargo.toml", &(package.replace("common", "shop") + targets));
    let before = skeleton(&folder);
    folder.run(0, "cd skeleton && cargo check --all-targets --target-dir target");
    folder.write("shop/src/new/module.rs", "code");
    folder.write("shop/src/lib.rs", "changed");
    assert_eq!(skeleton(&folder), before);
}
