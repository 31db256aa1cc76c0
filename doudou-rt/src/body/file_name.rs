//! Safe file names for uploads and downloads.

use doudou_text::windows;

/// Maximum length of a file name on common file systems, in bytes.
const MAX_NAME: usize = 255;

/// Maximum length of an extension with its dot, in bytes. A longer one counts as part of the stem.
const MAX_EXTENSION: usize = 32;

/// Turns an untrusted name into that of a visible file in the current folder. Returns `None` if
/// nothing remains.
pub(crate) fn sanitize(name: &str) -> Option<String> {
    sanitize_for(name, std::env::consts::OS)
}

fn sanitize_for(name: &str, system: &str) -> Option<String> {
    let is_windows = system == "windows";
    // On Windows, `C:name` leaves the folder.
    let is_separator = |letter| matches!(letter, '/' | '\\') || (is_windows && letter == ':');
    let name = name.rsplit(is_separator).next()?;
    let name = name.replace(|letter: char| letter.is_control() || is_layout_mark(letter), "");
    // Hidden files such as `.env.local` configure programs. A caller may trim the name, so a dot
    // after spaces counts too.
    let visible = name.trim_start_matches(|letter: char| letter == '.' || letter.is_whitespace());
    if visible.is_empty() {
        return None;
    }
    let is_hidden = name.trim_start().starts_with('.');
    let mut name = shorten(if is_hidden { visible } else { &name });

    // Repeat until the name is stable. Shortening can uncover a device name or a final dot, and the
    // `_` before a device name can make the name too long again.
    while is_windows && windows::file_name(&name) != name {
        name = shorten(&windows::file_name(&name));
    }
    if name.is_empty() { None } else { Some(name) }
}

/// Shortens the stem so that the name fits [`MAX_NAME`].
fn shorten(name: &str) -> String {
    with_suffix(name, "")
}

/// Inserts `suffix` before the extension, and shortens the stem to fit [`MAX_NAME`].
pub(crate) fn with_suffix(name: &str, suffix: &str) -> String {
    let dot = name.rfind('.').filter(|dot| name.len() - dot <= MAX_EXTENSION);
    let (stem, extension) = name.split_at(dot.unwrap_or(name.len()));
    let end = stem.floor_char_boundary(MAX_NAME - suffix.len() - extension.len());
    [&stem[..end], suffix, extension].concat()
}

/// Returns whether an invisible character can disguise a name, for example by reversing it.
fn is_layout_mark(letter: char) -> bool {
    matches!(
        letter,
        '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}'
            | '\u{2066}'..='\u{2069}' | '\u{feff}'
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_windows_loses_the_names_that_it_forbids() {
        for (name, expected) in [
            ("a?*\"<>|.txt", "a______.txt"),
            ("C:nul", "_nul"),
            ("Con .tar.gz", "_Con .tar.gz"),
            ("com1.txt", "_com1.txt"),
            ("LPT²", "_LPT²"),
            ("run.exe. .", "run.exe"),
            ("com10.txt", "com10.txt"),
            ("console", "console"),
        ] {
            assert_eq!(sanitize_for(name, "windows").unwrap(), expected);
            assert_eq!(sanitize_for(name, "linux").unwrap(), name);
        }
        assert_eq!(sanitize_for(&format!("{:300}x", "nul"), "windows").unwrap(), "_nul");
    }
}
