//! The startup banner and the route table.

use std::borrow::Cow;
use std::fmt::Write as _;

use doudou_text::escape::OneLine;

/// Renders `text` three lines high with half-block characters.
///
/// A text with a character that has no glyph is printed plainly.
pub(crate) fn banner(text: &str, colour: bool) -> String {
    let Some(glyphs) = text.to_lowercase().chars().map(glyph).collect::<Option<Vec<_>>>() else {
        return text.lines().map(|line| OneLine(line).to_string() + "\n").collect();
    };
    let mut lines = String::new();
    if glyphs.is_empty() {
        return lines;
    }
    for upper_row in [0, 2, 4] {
        let line: Vec<String> = glyphs.iter().map(|glyph| glyph.line(upper_row)).collect();
        let line = line.join(" ");
        // 32 is green, as in go-doudou.
        let _ = if colour {
            writeln!(lines, "\x1b[32m{line}\x1b[0m")
        } else {
            writeln!(lines, "{}", line.trim_end())
        };
    }
    lines
}

/// Renders the routes as a table with a border.
pub(crate) fn table(routes: &[[Cow<'_, str>; 4]]) -> String {
    let mut rows = vec![["NAME", "METHOD", "PATTERN", "ACCESS"]];
    rows.extend(routes.iter().map(|row| row.each_ref().map(|cell| &**cell)));
    let widths = [0, 1, 2, 3]
        .map(|column| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or_default());
    let border = format!("+{}+\n", widths.map(|width| "-".repeat(width + 2)).join("+"));
    let mut table = border.clone();
    for (index, row) in rows.iter().enumerate() {
        for (cell, width) in row.iter().zip(widths) {
            let _ = write!(table, "| {cell:width$} ");
        }
        table.push_str("|\n");
        if index == 0 {
            table.push_str(&border);
        }
    }
    table.push_str(&border);
    table
}

/// A character of six rows of pixels; the lowest bit is the right end of a row.
struct Glyph {
    character: char,
    width: u8,
    rows: [u8; 6],
}

impl Glyph {
    /// Renders the pixel row `upper` and the one below it as one line of text.
    fn line(&self, upper: usize) -> String {
        let lower = upper + 1;
        let pixel = |row: usize, column: u8| self.rows[row] >> column & 1 == 1;
        (0..self.width)
            .rev()
            .map(|column| match (pixel(upper, column), pixel(lower, column)) {
                (true, true) => '█',
                (true, false) => '▀',
                (false, true) => '▄',
                (false, false) => ' ',
            })
            .collect()
    }
}

fn glyph(character: char) -> Option<&'static Glyph> {
    GLYPHS.iter().find(|glyph| glyph.character == character)
}

macro_rules! glyphs {
    ($($character:literal $width:literal $a:literal $b:literal $c:literal $d:literal $e:literal $f:literal)*) => {
        &[$(Glyph { character: $character, width: $width, rows: [$a, $b, $c, $d, $e, $f] }),*]
    };
}

#[rustfmt::skip]
const GLYPHS: &[Glyph] = glyphs! {
    ' ' 3 0b000 0b000 0b000 0b000 0b000 0b000
    '-' 3 0b000 0b000 0b111 0b000 0b000 0b000
    '.' 1 0b0 0b0 0b0 0b0 0b1 0b0
    '_' 4 0b0000 0b0000 0b0000 0b0000 0b1111 0b0000
    'a' 4 0b0110 0b1001 0b1111 0b1001 0b1001 0b0000
    'b' 4 0b1110 0b1001 0b1110 0b1001 0b1110 0b0000
    'c' 4 0b0111 0b1000 0b1000 0b1000 0b0111 0b0000
    'd' 4 0b1110 0b1001 0b1001 0b1001 0b1110 0b0000
    'e' 4 0b1111 0b1000 0b1110 0b1000 0b1111 0b0000
    'f' 4 0b1111 0b1000 0b1110 0b1000 0b1000 0b0000
    'g' 4 0b0111 0b1000 0b1011 0b1001 0b0111 0b0000
    'h' 4 0b1001 0b1001 0b1111 0b1001 0b1001 0b0000
    'i' 3 0b111 0b010 0b010 0b010 0b111 0b000
    'j' 4 0b0011 0b0001 0b0001 0b1001 0b0110 0b0000
    'k' 4 0b1001 0b1010 0b1100 0b1010 0b1001 0b0000
    'l' 4 0b1000 0b1000 0b1000 0b1000 0b1111 0b0000
    'm' 5 0b10001 0b11011 0b10101 0b10001 0b10001 0b00000
    'n' 5 0b10001 0b11001 0b10101 0b10011 0b10001 0b00000
    'o' 4 0b0110 0b1001 0b1001 0b1001 0b0110 0b0000
    'p' 4 0b1110 0b1001 0b1110 0b1000 0b1000 0b0000
    'q' 4 0b0110 0b1001 0b1001 0b1011 0b0111 0b0000
    'r' 4 0b1110 0b1001 0b1110 0b1010 0b1001 0b0000
    's' 4 0b0111 0b1000 0b0110 0b0001 0b1110 0b0000
    't' 5 0b11111 0b00100 0b00100 0b00100 0b00100 0b00000
    'u' 4 0b1001 0b1001 0b1001 0b1001 0b0110 0b0000
    'v' 5 0b10001 0b10001 0b10001 0b01010 0b00100 0b00000
    'w' 5 0b10001 0b10001 0b10101 0b11011 0b10001 0b00000
    'x' 5 0b10001 0b01010 0b00100 0b01010 0b10001 0b00000
    'y' 5 0b10001 0b01010 0b00100 0b00100 0b00100 0b00000
    'z' 4 0b1111 0b0001 0b0110 0b1000 0b1111 0b0000
    '0' 4 0b0110 0b1001 0b1001 0b1001 0b0110 0b0000
    '1' 3 0b110 0b010 0b010 0b010 0b111 0b000
    '2' 4 0b1110 0b0001 0b0110 0b1000 0b1111 0b0000
    '3' 4 0b1110 0b0001 0b0110 0b0001 0b1110 0b0000
    '4' 4 0b1010 0b1010 0b1111 0b0010 0b0010 0b0000
    '5' 4 0b1111 0b1000 0b1110 0b0001 0b1110 0b0000
    '6' 4 0b0110 0b1000 0b1110 0b1001 0b0110 0b0000
    '7' 4 0b1111 0b0001 0b0010 0b0100 0b0100 0b0000
    '8' 4 0b0110 0b1001 0b0110 0b1001 0b0110 0b0000
    '9' 4 0b0110 0b1001 0b0111 0b0001 0b0110 0b0000
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_banner_omits_no_character() {
        assert_eq!(banner("D.", false), "█▀▀▄\n█  █\n▀▀▀  ▀\n");
        assert_eq!(banner("嘟嘟", true), "嘟嘟\n");
        assert_eq!(banner("Hi,\nyou!\r", false), "Hi,\nyou!\\r\n");
        assert!(banner("doudou", true).lines().all(|line| line.starts_with("\x1b[32m")));
    }

    #[test]
    fn the_table_is_as_wide_as_its_longest_cells() {
        let routes = [["page_users", "POST", "/page/users", "public"].map(Cow::Borrowed)];
        let expected = "\
+------------+--------+-------------+--------+
| NAME       | METHOD | PATTERN     | ACCESS |
+------------+--------+-------------+--------+
| page_users | POST   | /page/users | public |
+------------+--------+-------------+--------+
";
        assert_eq!(table(&routes), expected);
    }
}
