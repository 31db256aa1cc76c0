//! The canonical form of numeric literals.

/// Rounds to `scale` decimal places, half away from zero as the servers do. Returns `None` if
/// `text` is not a number.
pub(super) fn decimal(text: &str, scale: u8) -> Option<String> {
    if scale == 0
        && let Ok(number) = text.parse::<i128>()
    {
        return Some(number.to_string());
    }

    let number = Number::parse(text)?;
    let digits = number.rounded_digits(scale)?;
    let is_zero = digits.bytes().all(|digit| digit == b'0');
    let (whole, fraction) = digits.split_at_checked(digits.len() - usize::from(scale))?;

    let sign = if number.is_negative && !is_zero { "-" } else { "" };
    let whole = whole.trim_start_matches('0');
    let whole = if whole.is_empty() { "0" } else { whole };
    let point = if scale == 0 { "" } else { "." };
    Some(format!("{sign}{whole}{point}{fraction}"))
}

/// A number in decimal digits.
struct Number {
    is_negative: bool,
    /// The ASCII digits, without the decimal point.
    digits: Vec<u8>,
    /// The number of digits before the point. An exponent can move it outside of `digits`.
    point: i64,
}

impl Number {
    fn parse(text: &str) -> Option<Self> {
        let is_negative = text.starts_with('-');
        let text = text.strip_prefix(['-', '+']).unwrap_or(text);
        let (mantissa, exponent) = match text.split_once(['e', 'E']) {
            Some((mantissa, exponent)) => (mantissa, exponent.parse::<i16>().ok()?),
            None => (text, 0),
        };
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits: Vec<u8> = whole.bytes().chain(fraction.bytes()).collect();
        if digits.is_empty() || !digits.iter().all(u8::is_ascii_digit) {
            return None;
        }
        // No type holds more digits than this.
        if exponent.unsigned_abs() > 400 || digits.len() > 1000 {
            return None;
        }

        let point = i64::try_from(whole.len()).ok()? + i64::from(exponent);
        Some(Self { is_negative, digits, point })
    }

    /// Returns the digits after rounding: at least one before the point, and `scale` after it.
    fn rounded_digits(&self, scale: u8) -> Option<String> {
        let mut digits = Vec::new();
        let mut rounds_up = false;
        // The count is negative if the first dropped place is a zero before all written digits.
        if let Ok(kept) = usize::try_from(self.point + i64::from(scale)) {
            rounds_up = self.digits.get(kept).is_some_and(|&digit| digit >= b'5');
            digits.clone_from(&self.digits);
            digits.resize(kept, b'0');
        }

        // A leading zero absorbs the carry and turns `.5` into `0.5`.
        let leading_zeros = (usize::from(scale) + 1).saturating_sub(digits.len()).max(1);
        digits.splice(0..0, std::iter::repeat_n(b'0', leading_zeros));
        if rounds_up {
            add_one(&mut digits);
        }
        String::from_utf8(digits).ok()
    }
}

/// Adds one to the last of the ASCII digits, with carry.
fn add_one(digits: &mut [u8]) {
    for digit in digits.iter_mut().rev() {
        if *digit < b'9' {
            *digit += 1;
            return;
        }
        *digit = b'0';
    }
}

/// Normalises a float: six significant digits for `FLOAT`, all for `DOUBLE`, and the given scale
/// for `FLOAT(7,3)`.
pub(super) fn float(text: &str, double: bool, digits: Option<(u8, u8)>) -> Option<String> {
    let mut number: f64 = text.parse().ok().filter(|number: &f64| number.is_finite())?;
    if let Some((_, scale)) = digits {
        let unit = 10_f64.powi(i32::from(scale));
        number = (number * unit).round_ties_even() / unit;
    }
    if !double {
        number = format!("{number:.5e}").parse().ok()?;
    }
    // No negative zero: the servers show none.
    Some((number + 0.0).to_string())
}
