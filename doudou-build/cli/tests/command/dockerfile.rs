//! The Dockerfile's skeleton stage and the inputs of the build, without a builder.

use crate::support::{Folder, assert_has};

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
    let kept = [
        ".cargo/config.toml",
        "tools/rust-toolchain.toml",
        "vendor/a/.cargo-checksum.json",
        "vendor/a/a.c",
    ];
    kept.iter().for_each(|file| folder.write(&format!("shop/{file}"), "# kept"));
    let before = skeleton(&folder);
    assert_has(&before, &kept);
    folder.run(0, "cd skeleton && cargo check --all-targets --target-dir target");
    folder.write("shop/src/new/module.rs", "code");
    folder.write("shop/src/lib.rs", "changed");
    assert_eq!(skeleton(&folder), before);
}

/// Creates crates in another folder, in a git repository and in a private registry.
const DEPENDENCIES: &str = r#"
    crate() {
        mkdir -p $1/src && echo "pub const NAME: &str = \"$1\";" > $1/src/lib.rs
        printf '[package]\nname = "%s"\nversion = "1.0.0"\n%b' $1 "$2" > $1/Cargo.toml
    }
    commit() { git -C $1 init -q && git -C $1 add . && git -C $1 -c user.name=a -c user.email=a@b commit -qm a; }
    set -e
    url=file://$(echo "$PWD" | sed 's/ /%20/g')
    crate far
    mkdir team && cd team && printf '[workspace]\nmembers = ["near"]\npackage.edition = "2024"' > Cargo.toml
    crate near 'edition.workspace = true\n[dependencies]\nfar.path = "../../far"' && cd ..
    echo PASSWORD=hunter2 > far/.env
    crate patched
    crate fetched && commit fetched
    crate private && cp -R private private-1.0.0 && mkdir -p index/pr/iv && tar czf private.crate private-1.0.0
    echo "{\"dl\": \"$url/{crate}.crate\"}" > index/config.json
    sum=$( (sha256sum private.crate || shasum -a 256 private.crate) | cut -c 1-64)
    echo "{\"name\":\"private\",\"vers\":\"1.0.0\",\"deps\":[],\"features\":{},\"cksum\":\"$sum\"}" > index/pr/iv/private
    commit index
    mkdir home && printf '[registries.corp]\nindex = "%s/index"\ntoken = "hunter2"' "$url" > home/config.toml
    crate app "edition = '2024'\n[dependencies]\nnear.path = '../team/near'\nfetched.git = '$url/fetched'
        private = { version = '1', registry = 'corp' }\npatched = { version = '1', registry = 'corp' }
        [patch.corp]\npatched.path = '$PWD/patched'"
    echo 'fn main() { println!("{} {} {} {}", near::NAME, fetched::NAME, private::NAME, patched::NAME); }' > app/src/main.rs
"#;

#[test]
fn the_builder_gets_all_dependencies_and_no_credentials() {
    let folder = Folder::empty();
    folder.run(0, DEPENDENCIES);
    // The recorder lays the files out as the Dockerfile does, below `image`.
    let push = r#"export CARGO_HOME=$PWD/home CARGO_NET_OFFLINE=false ON_BUILD='
        cp -R .doudou-inputs ../image && mkdir -p "../image$PWD" && cp -R Cargo.* src "../image$PWD"'
        cd -P app && doudou new . && doudou push"#;
    folder.expect(0, push, &["--build-arg 'WORKSPACE=/"]);
    assert!(!folder.has("app/.doudou-inputs"));
    folder.run(1, "grep -r hunter2 image");
    // Here an absolute path needs the prefix of the image's root.
    let build = r#"rm -rf far team patched fetched index private* home && export CARGO_HOME=$PWD/empty
        here=$(pwd -P) && cd "image$here/app" && sed -i.old "s#= '/#= '$here/image/#" Cargo.toml
        cargo run --quiet --locked --target-dir target"#;
    folder.expect(0, build, &["near fetched private patched"]);
}

#[test]
fn the_builder_gets_the_packages_that_the_configuration_needs() {
    let folder = Folder::project("shop");
    let config = "# Not lld.\n[target.sparc64-unknown-linux-gnu]\nlinker = 'clang'\n\
                  rustflags = ['-Clink-arg=-fuse-ld=mold']\n[registry]\ntoken = 'hunter2'";
    folder.write(".cargo/config.toml", config);
    folder.expect(0, "doudou push", &["'PACKAGES=clang mold'", "the token in .cargo/config.toml"]);
    folder.write("../.cargo/config.toml", "[env]\nA = 'b'");
    let windows = r"[workspace.dependencies.unused]
        path = 'D:\unused'";
    folder.write("Cargo.toml", &format!("{}\n{windows}", folder.read("Cargo.toml")));
    let warnings = ["the image is built without /", r"the path `D:\unused` in Cargo.toml"];
    folder.expect(0, "doudou push", &warnings);
    folder.write(".dockerignore", "*\n!**/*.rs");
    folder.expect(2, "doudou push", &[".dockerignore hides", "`!.doudou-inputs`"]);
}
