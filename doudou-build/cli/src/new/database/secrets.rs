//! Guesses which columns of another program hold secrets.
//!
//! A wrong guess costs one edit, and a missed secret is sent to every caller. So this guesses more
//! widely than the build, which refuses only the names that are certain.

use doudou_schema::declared::{Column, Table, Type};
use doudou_text::secret::is_stored_secret;
use heck::ToSnakeCase;

/// Words that suggest a secret anywhere in a name.
const WORDS: &str = "cookie cred creds cvc cvv digest dsn hash hmac hotp jwt mima nonce otp pass pem \
    pin psk psw pswd pw pwd salt sk totp";

/// Parts of such words, as in `userpassword`.
const PARTS: [&str; 6] = ["credential", "passcode", "passphrase", "passw", "secret", "token"];

/// Endings of a name without its `_`, as in `authpass` and `transaction_key`.
const ENDINGS: &str = "accesscode activationcode authcode authorizationcode captcha cert community \
    confirmationcode confirmcode connectionstring databaseurl key keys pass pwd recoverycode \
    resetcode salt secretid securityanswer securitycode sessionid smscode verificationcode verifier \
    verifycode webhook webhookurl";

/// Endings that look like those, and last words that describe a secret without holding it.
const HARMLESS_ENDINGS: &str = "bypass cachekey commithash compass concert configkey dictkey hotkey \
    idempotencykey metakey publickey rolekey settingkey sortkey";
const DESCRIPTIONS: &str = "algorithm at count date kind method name policy status time type";

/// Whether responses should omit a column.
pub(super) fn is_secret(table: &Table, column: &Column, field: &str) -> bool {
    // `#[serde(skip)]` needs a type with a default value.
    let can_be_skipped = matches!(
        column.ty,
        Type::Text | Type::Native | Type::Bytes | Type::Uuid | Type::Json | Type::List(_)
    );
    let is_primary = table.key_columns().any(|key| key == column.name);
    let is_reference = table.foreign_keys.iter().any(|key| key.columns.contains(&column.name));
    can_be_skipped
        && !is_primary
        && (is_stored_secret(field) || !is_reference && suggests_secret(field))
}

/// Whether a column of the primary key is a secret that the build refuses to send.
pub(super) fn is_secret_key(table: &Table, column: &Column, field: &str) -> bool {
    let can_hold_secret = matches!(column.ty, Type::Text | Type::Native | Type::Bytes | Type::Uuid);
    can_hold_secret && table.key_columns().any(|key| key == column.name) && is_stored_secret(field)
}

fn suggests_secret(name: &str) -> bool {
    let name = name.to_snake_case().replace(|letter: char| letter.is_ascii_digit(), "");
    let words: Vec<&str> = name.split('_').filter(|word| !word.is_empty()).collect();
    let joined = words.concat().replace("secretar", "");
    let is_in = |list: &str, word: &str| list.split(' ').any(|listed| listed == word);
    let ends_with = |list: &str| list.split(' ').any(|ending| joined.ends_with(ending));

    let is_description = words.last().is_some_and(|last| is_in(DESCRIPTIONS, last));
    // A bare `key` names a setting, whose value is in another column.
    if is_description || joined == "key" || ends_with(HARMLESS_ENDINGS) {
        return false;
    }
    words.iter().any(|word| is_in(WORDS, word))
        || PARTS.iter().any(|part| joined.contains(part))
        || ends_with(ENDINGS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_secrets_of_other_programs_are_guessed() {
        let names = "password_history4 token_onetime x12_sftp_pass transaction_key community \
            authpass cryptopass credential sk appKey login_salt sms_code session_id totp_seed \
            database_url slack_webhook private_pem mch_cert code_verifier mima";
        for name in names.split(' ') {
            assert!(suggests_secret(name), "{name}");
        }
    }

    #[test]
    fn ordinary_columns_are_served() {
        let names = "key sort_key public_key token_type password_changed_at passport passenger \
            secretary keyword skill shipping community_id compass country_code title meta_key concert";
        for name in names.split(' ') {
            assert!(!suggests_secret(name), "{name}");
        }
    }
}
