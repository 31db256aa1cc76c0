//! Paths and file names of Windows. They are handled as text, so that every system tests them.

/// Splits `C:\src` or `C:/src` into the drive and the rest.
fn split_drive(path: &str) -> Option<(&str, &str)> {
    match path.as_bytes() {
        [b'A'..=b'Z' | b'a'..=b'z', b':', b'\\' | b'/', ..] => Some(path.split_at(2)),
        _ => None,
    }
}

/// Removes the prefix `\\?\` of a canonical path, which git and other programs reject.
pub fn without_verbatim_prefix(path: &str) -> Option<String> {
    let rest = path.strip_prefix(r"\\?\")?;
    if let Some(share) = rest.strip_prefix(r"UNC\") {
        return Some(format!(r"\\{share}"));
    }
    // A path such as `\\?\Volume{1}\a` has no spelling without the prefix.
    if split_drive(rest).is_some() { Some(rest.to_owned()) } else { None }
}

/// Spells a path for a manifest in `folder` so that Linux reads it too. On the folder's drive,
/// `C:\src` becomes `/src`. Other paths stay unchanged.
pub fn portable_path(path: &str, folder: &str) -> String {
    if let Some((drive, rest)) = split_drive(path)
        && let Some((folder_drive, _)) = split_drive(folder)
        && drive.eq_ignore_ascii_case(folder_drive)
    {
        return rest.replace('\\', "/");
    }
    path.to_owned()
}

/// Undoes [`portable_path`] in the text of a manifest from `folder`, for a copy on another drive.
pub fn with_drive(manifest: &str, folder: &str) -> String {
    const ROOTED: &str = "path = \"/";
    let Some((drive, _)) = split_drive(folder) else { return manifest.to_owned() };
    let mut parts = manifest.split(ROOTED);
    let mut text = parts.next().unwrap_or_default().to_owned();
    for rest in parts {
        // `//server/share` is on no drive.
        let drive = if rest.starts_with('/') { "" } else { drive };
        text.extend(["path = \"", drive, "/", rest]);
    }
    text
}

/// Whether a path has the same components on Windows and Linux.
pub fn is_portable(path: &str) -> bool {
    split_drive(path).is_none() && !path.contains('\\')
}

/// Replaces the characters that Windows forbids in a file name with `_`, and puts one before the
/// name of a device. Removes final dots and spaces, which Windows ignores.
pub fn file_name(name: &str) -> String {
    let name = name.trim_end_matches(['.', ' ']).replace(['?', '*', '"', '<', '>', '|'], "_");
    if is_device(&name) { format!("_{name}") } else { name }
}

/// Whether this system can't create a file of this name, whatever its extension.
pub fn is_reserved_here(name: &str) -> bool {
    cfg!(windows) && is_device(name)
}

fn is_device(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or_default().trim_end().to_ascii_uppercase();
    let port = stem.strip_prefix("COM").or_else(|| stem.strip_prefix("LPT"));
    ["CON", "PRN", "AUX", "NUL", "CONIN$", "CONOUT$"].contains(&&*stem)
        || port.is_some_and(|number| matches!(number.parse(), Ok('0'..='9' | '¹' | '²' | '³')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_canonical_path_loses_its_prefix_if_it_has_another_spelling() {
        for (path, expected) in [
            (r"\\?\C:\Temp\a", Some(r"C:\Temp\a")),
            (r"\\?\UNC\server\share\a", Some(r"\\server\share\a")),
            (r"\\?\Volume{1}\a", None),
            ("/tmp/a", None),
        ] {
            assert_eq!(without_verbatim_prefix(path).as_deref(), expected);
        }
    }

    #[test]
    fn only_a_rooted_path_gets_the_drive() {
        let manifest = r#"a.path = "/a", b.path = "../b", c.path = "//server/c", d.path = "C:/d""#;
        assert_eq!(with_drive(manifest, r"D:\shop"), manifest.replace("\"/a", "\"D:/a"));
        assert_eq!(with_drive(manifest, "/shop"), manifest);
    }

    #[test]
    fn only_a_path_on_the_same_drive_becomes_portable() {
        for (path, folder, expected) in [
            (r"C:\src\doudou\doudou-rt/db", r"c:\shop", "/src/doudou/doudou-rt/db"),
            ("D:/doudou", r"C:\shop", "D:/doudou"),
            (r"\\server\doudou", r"C:\shop", r"\\server\doudou"),
            ("/src/doudou", "/shop", "/src/doudou"),
        ] {
            assert_eq!(portable_path(path, folder), expected);
            assert_eq!(is_portable(expected), expected.starts_with('/'));
        }
    }
}
