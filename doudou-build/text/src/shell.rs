//! Quoting for the commands that users paste into their shell.

/// The characters that end a string in single quotes in PowerShell.
const POWERSHELL_QUOTES: [char; 5] = ['\'', '‘', '’', '‚', '‛'];

/// Quotes a word for this system: for PowerShell on Windows, and otherwise for a POSIX shell.
pub fn quote(word: &str) -> String {
    if cfg!(windows) { quote_for_powershell(word) } else { quote_for_posix(word) }
}

/// Quotes a word for a POSIX shell.
pub fn quote_for_posix(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

fn quote_for_powershell(word: &str) -> String {
    let mut escaped = word.to_owned();
    for quote in POWERSHELL_QUOTES {
        escaped = escaped.replace(quote, &format!("{quote}{quote}"));
    }
    format!("'{escaped}'")
}

/// Whether every PowerShell reads the quoted words of a POSIX command in the same way. Windows
/// PowerShell also drops the double quotes within a word.
pub fn has_portable_quotes(command: &str) -> bool {
    let typographic_quotes = &POWERSHELL_QUOTES[1..];
    !command.contains(r"'\''") && !command.contains('"') && !command.contains(typographic_quotes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_quote_ends_a_word() {
        assert_eq!(quote_for_posix("O'Brien’s $x"), r"'O'\''Brien’s $x'");
        assert_eq!(quote_for_powershell("O'Brien’s $x"), "'O''Brien’’s $x'");
        for (word, is_portable) in [("a $b; c", true), ("a'", false), ("a’", false), ("a\"", false)]
        {
            assert_eq!(has_portable_quotes(&quote_for_posix(word)), is_portable, "{word}");
        }
    }
}
