use super::*;

fn environment(name: &str) -> Option<String> {
    match name {
        "SET_1" => Some("x".to_owned()),
        "EMPTY" | "GDD_PORT" | "GDD_ENV" => Some(String::new()),
        _ => None,
    }
}

fn parse(bytes: impl AsRef<[u8]>) -> Files {
    Files::parse(Path::new(".env"), bytes.as_ref(), &environment)
}

fn warnings(files: &Files) -> String {
    files.warnings(&environment, |_| true).join("\n")
}

#[test]
fn values_and_their_warnings() {
    for (text, value, warning) in [
        ("export A = a b # c # d", "a b", ""),
        ("A: 1\nSET_1\nmy-name.x=2", "1", ""),
        ("A= # c", "", ""),
        ("A=a#b=c", "a#b=c", ""),
        ("A=it's\nB=it's", "it's", ""),
        (r"A=C:\logs\", r"C:\logs\", ""),
        ("A=' p$W \\n#' # c", " p$W \\n#", ""),
        (r#"A=" \"\\\n\r\$B\d""#, " \"\\\n\r$B\\d", ""),
        ("A='a\r\nb'", "a\nb", ""),
        (r"A='it'\''s'", "it's", ""),
        (r"A=\$SET_1", "$SET_1", ""),
        ("b=y\nSET_1=z\nA=\"${b}/$SET_1\"", "y/x", ""),
        ("A=${NO:-a}${EMPTY:-b}${SET_1:-c}${NO-d}$EMPTY", "abxd", ""),
        ("A=${NO}", "", ""),
        ("A=$NO", "", "replaced by nothing"),
        ("A=a${NO}", "a", "replaced by nothing"),
        ("A=pa$word", "pa$word", ".env:1: A has a `$` that is kept"),
        ("A=\"pa$word\"", "pa$word", "`$` that is kept"),
        ("A=$2a$10$WORD.$$é${x$", "$2a$10$WORD.$$é${x$", "`$` that is kept"),
        ("A=#word", "#word", "kept as text"),
        (r"A=a\\b", r"a\\b", "kept as text"),
        (r#"A={"a":1}"#, r#"{"a":1}"#, "kept as text"),
        ("A=“a”", "“a”", "typographic"),
        ("A='1\n'\nA=2", "2", ".env:3: A is also set in line 1"),
    ] {
        let files = parse(text).checked().unwrap();
        assert_eq!(files.entries["A"].value, value, "{text}");
        let found = warnings(&files);
        assert!(
            found.contains(warning) && found.is_empty() == warning.is_empty(),
            "{text}: {found}"
        );
        assert!(!found.contains("word"), "{found}");
    }
}

#[test]
fn a_malformed_line_is_located_but_not_shown() {
    for line in ["A hunter2", "hunter2", "=hunter2", "A='hunter2", "A=\"a\" hunter2", "a://hunter2"]
    {
        let error = parse(format!("# {line}\nB=1\n{line}\nC='c'")).checked().unwrap_err();
        assert_eq!(error.to_string(), format!(".env:3: {SYNTAX}"));
    }
    assert_eq!(parse("A=1\nno assignment\nB=2").entries.len(), 2);
}

#[test]
fn encodings_and_line_ends() {
    for (mark, end) in [("", "\n"), ("\u{feff}", "\r\n"), ("", "\r")] {
        let text = format!("{mark}# c{end}A=é😀{end}");
        let utf16 = |unit: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(unit).collect();
        for bytes in [text.clone().into_bytes(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            let entry = &parse(bytes).checked().unwrap().entries["A"];
            assert_eq!((&*entry.value, entry.line), ("é😀", 2));
        }
    }
    assert!(parse(b"# \xe9\nA=1 # \xe9").error.is_none());
    for (bytes, reason) in [
        (&b"\nA=\xe9"[..], "line 2 is not UTF-8"),
        (b"A=1\nB\0=\0", "partly UTF-16"),
        (b"\xff\xfe\0\0A\0\0\0", "UTF-32"),
        (format!("A=x\n{}", "A=$A$A\n".repeat(64)).as_bytes(), "16 MiB"),
    ] {
        assert!(parse(bytes).checked().unwrap_err().to_string().contains(reason), "{reason}");
    }
}

#[test]
fn an_empty_variable_overrides_only_a_port() {
    let files = parse("SET_1=pa$word\nEMPTY=1\nGDD_PORT=1");
    let applies =
        ["SET_1", "EMPTY", "GDD_PORT"].map(|name| files.entry(name, &environment).is_some());
    assert_eq!(applies, [false, true, false]);
    let found = warnings(&files);
    assert!(found.starts_with(".env:2: EMPTY applies") && !found.contains('\n'), "{found}");
}

#[test]
fn the_profile_selects_the_files() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name, text: &str| fs::write(directory.path().join(name), text).unwrap();
    let read = |profile: &str| {
        Files::of_directory(directory.path(), &|name| (name == PROFILE).then(|| profile.to_owned()))
    };
    write(".env.dev", "B=2\nC=2\nD=2\nGDD_ENV=other");
    write(".env.dev.local", "D=4");
    fs::create_dir(directory.path().join(".env.test")).unwrap();
    for (exported, local, base, values, warning) in [
        ("", "", "", "1133", ".env.dev is not read"),
        ("dev", "GDD_ENV=x", "", "1234", ".env.dev:4: GDD_ENV has no effect"),
        ("", "GDD_ENV=dev", "GDD_ENV=x", "1234", ""),
        ("", "", "GDD_ENV=dev", "1234", ""),
        ("dev ", "", "", "1234", ""),
        ("", "", "GDD_ENV=' dev\t'", "1234", ""),
        ("test ", "", "", "1111", ""),
        ("test", "", "", "1111", ""),
        ("", "GDD_ENV=dev", "GDD_ENV=test", "1111", ""),
    ] {
        write(".env", &format!("A=1\nB=1\nC=1\nD=1\n{base}"));
        write(".env.local", &format!("C=3\nD=3\n{local}"));
        let files = read(exported).checked().unwrap();
        assert_eq!(["A", "B", "C", "D"].map(|name| &*files.entries[name].value).concat(), values);
        assert!(warnings(&files).contains(warning), "{files:?}");
        assert!(files.entries.get(PROFILE).is_none_or(|entry| entry.value != "other"));
    }
    assert!(matches!(read("../x").error, Some(Error::Profile(_))));
}
