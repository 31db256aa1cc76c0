//! The sequence of an identity or serial column.

use super::Name;
use crate::declared::Type;
use crate::postgres::lex::{Token, tokens};
use crate::postgres::{names, types};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Sequence {
    /// `None` if the struct leaves the name open.
    pub(crate) name: Option<Name>,
    /// 16, 32 or 64.
    pub(crate) bits: u8,
    /// `None` if the struct leaves the first value open.
    pub(crate) start: Option<i64>,
    pub(crate) increment: i64,
    pub(crate) min: i64,
    pub(crate) max: i64,
    pub(crate) cache: i64,
    pub(crate) cycles: bool,
}

impl Sequence {
    /// Reads the options of `CREATE SEQUENCE`, and `SEQUENCE NAME`, for a column of `table`.
    pub(crate) fn read(sql: &str, table: &Name, bits: u8) -> Result<Self, String> {
        Self::read_options(sql, table, bits)
            .ok_or_else(|| format!("`sequence = \"{sql}\"` must hold options of `CREATE SEQUENCE`"))
    }

    /// Like [`read`](Self::read), but returns `None` for invalid options.
    fn read_options(sql: &str, table: &Name, bits: u8) -> Option<Self> {
        // Without these words, one keyword is left of `INCREMENT BY`, `START WITH` and `SEQUENCE NAME`.
        let mut words = tokens(sql)
            .into_iter()
            .map(|spanned| spanned.token)
            .filter(|token| !["by", "with", "sequence"].iter().any(|filler| token.is_word(filler)));

        let mut sequence = Self::standard(bits, 1);
        let mut min = None;
        let mut max = None;
        while let Some(word) = words.next() {
            match &*word.name()? {
                "increment" => sequence.increment = next_number(&mut words)?,
                "start" => sequence.start = Some(next_number(&mut words)?),
                "minvalue" => min = Some(next_number(&mut words)?),
                "maxvalue" => max = Some(next_number(&mut words)?),
                "cache" => sequence.cache = next_number(&mut words)?,
                "cycle" => sequence.cycles = true,
                // `NO CYCLE`, `NO MINVALUE` and `NO MAXVALUE` only state the defaults.
                "no" => {
                    words.next()?.name()?;
                }
                "name" => sequence.name = Some(table.beside(&words.next()?.name()?)),
                "as" => sequence.bits = Self::bits_of(&words.next()?.name()?)?,
                _ => return None,
            }
        }

        // The default limits depend on the size and the direction, which are known only now.
        let standard = Self::standard(sequence.bits, sequence.increment);
        Some(Self {
            min: min.unwrap_or(standard.min),
            max: max.unwrap_or(standard.max),
            ..sequence
        })
    }

    /// Returns the size of an integer type.
    pub(crate) fn bits_of(ty: &str) -> Option<u8> {
        match types::rust_type(ty) {
            Type::Int { bits, .. } => Some(bits),
            _ => None,
        }
    }

    /// Returns the sequence that the server creates if only its size and its increment are stated.
    fn standard(bits: u8, increment: i64) -> Self {
        let limit = largest(bits);
        let (min, max) = if increment < 0 { (-limit - 1, -1) } else { (1, limit) };
        Self { name: None, bits, start: None, increment, min, max, cache: 1, cycles: false }
    }

    /// Returns the first value: the stated one, or else the limit from which the sequence counts.
    pub(crate) fn first(&self) -> i64 {
        self.start.unwrap_or(if self.increment < 0 { self.max } else { self.min })
    }

    /// Returns the options that differ from those of a sequence for a column of `bits`.
    pub(crate) fn options(&self, bits: u8) -> Vec<String> {
        // The default limits and start follow from this sequence's other options. Its size and its
        // increment have fixed defaults.
        let mut standard = Self::standard(self.bits, self.increment);
        standard.bits = bits;
        standard.increment = 1;
        standard.start = Some(Self { start: None, ..self.clone() }.first());
        self.changes_from(&standard)
    }

    /// Returns the options of `ALTER SEQUENCE` that turn `old` into this one.
    pub(crate) fn changes_from(&self, old: &Self) -> Vec<String> {
        // A start that the struct leaves open stays as it is, unless the new limits exclude it.
        let keeps_start = self.start.is_none() && (self.min..=self.max).contains(&old.first());
        let start = if keeps_start { old.first() } else { self.first() };
        let numbers = [
            ("INCREMENT BY", self.increment, old.increment),
            ("MINVALUE", self.min, old.min),
            ("MAXVALUE", self.max, old.max),
            ("START WITH", start, old.first()),
            ("CACHE", self.cache, old.cache),
        ];

        let mut options = Vec::new();
        if self.bits != old.bits {
            options.push(format!("AS {}", self.ty()));
        }
        for (option, new_number, old_number) in numbers {
            if new_number != old_number {
                options.push(format!("{option} {new_number}"));
            }
        }
        if self.cycles != old.cycles {
            let option = if self.cycles { "CYCLE" } else { "NO CYCLE" };
            options.push(option.to_owned());
        }
        options
    }

    /// Returns the sequence of an identity column after the column has changed to `bits`.
    pub(crate) fn resized(&self, bits: u8) -> Self {
        // Only a limit that is the old type's own moves to that of the new type.
        let old_limit = largest(self.bits);
        let new_limit = largest(bits);
        let min = if self.min == -old_limit - 1 { -new_limit - 1 } else { self.min };
        let max = if self.max == old_limit { new_limit } else { self.max };
        Self { bits, min, max, ..self.clone() }
    }

    fn ty(&self) -> &'static str {
        match self.bits {
            16 => "smallint",
            32 => "integer",
            _ => "bigint",
        }
    }

    /// Returns the name that the server gives the sequence of a column.
    pub(crate) fn usual_name(table: &Name, column: &str) -> Name {
        table.beside(&names::conventional(&table.name, column, "seq"))
    }
}

/// Returns the largest signed integer of a size.
fn largest(bits: u8) -> i64 {
    i64::MAX >> (64 - bits)
}

/// Takes an integer, which may have a minus sign.
fn next_number<'a>(words: &mut impl Iterator<Item = Token<'a>>) -> Option<i64> {
    let (sign, digits) = match words.next()? {
        Token::Symbol('-') => ("-", words.next()?),
        digits => ("", digits),
    };
    format!("{sign}{}", digits.name()?).parse().ok()
}
