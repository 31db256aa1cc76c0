//! The settings that a service declares itself, with `#[derive(Settings)]`.

mod format;
mod reader;
mod secret_file;

use std::ffi::OsString;
use std::sync::{Mutex, PoisonError};

use doudou_text::dotenv::Files;

pub use format::{Format, Parsed};
pub use reader::{Field, Reader};

use super::{Config, ConfigError, Setting};

/// The fields of all structs that this process has read from its environment.
static READ: Mutex<Vec<Setting>> = Mutex::new(Vec::new());

/// A struct whose fields come from variables. Implement it with `#[derive(Settings)]`.
///
/// ```
/// use std::time::Duration;
///
/// use doudou_rt::{Settings, config::Secret};
///
/// #[derive(Debug, Settings)]
/// struct Shop {
///     /// The relay for mails. Without it, mails are only logged.
///     smtp_relay: Option<std::net::SocketAddr>,
///     /// Time after which an abandoned cart is emptied.
///     #[default("24h")]
///     cart_lifetime: Duration,
///     /// The key of the payment provider.
///     payment_key: Secret,
/// }
///
/// let shop = Shop::from_values([("PAYMENT_KEY", "k-1")])?;
/// assert_eq!(shop.cart_lifetime, Duration::from_hours(24));
/// assert_eq!(shop.payment_key.expose(), "k-1");
/// # Ok::<(), doudou_rt::ConfigError>(())
/// ```
///
/// A field reads the variable of its name in upper case. A blank value counts as unset.
///
/// | Field type | Accepted values |
/// |---|---|
/// | `Duration` | `500ms`, `1m30s`, `24h`, or whole seconds |
/// | `bool` | `on` or `off`, also `true`, `false`, `1`, `0` |
/// | [`Secret`](super::Secret) | any text, or the contents of the file that `NAME_FILE` names |
/// | any other type with `FromStr` | whatever `FromStr` accepts |
/// | `Option<T>` | as for `T`; `None` if the variable is unset |
/// | `Vec<T>` | items separated by commas or line ends, or `["a", "b"]`; empty if it is unset |
///
/// Any other field than an `Option` or a `Vec` needs a value or a `#[default]`. That attribute
/// takes a string in the same form as the variable's value, a number, or a `bool`.
///
/// Several structs may read the same variable, and each reports only the errors of its own fields.
/// If a variable is unset and one whose name differs by one letter is set, the server warns.
///
/// Structs can't be nested, and no attribute renames a variable or adds a prefix. Put the prefix
/// into the field's name, or use several structs.
///
/// Error messages and `/go-doudou/config` hide the value of a `Secret`. They also hide a value of
/// any other type if it looks like a secret: a URL with a password, a private key, or a variable
/// whose name ends in `KEY`, `TOKEN`, `SECRET`, `PASSWORD` or `PASS`.
pub trait Settings: Sized {
    /// Reads every field, and returns `None` if the reader has noted a mistake.
    #[doc(hidden)]
    fn read(reader: &mut Reader<'_>) -> Option<Self>;

    /// Reads the environment and the `.env` files, and adds the fields to `/go-doudou/config`.
    ///
    /// # Errors
    ///
    /// Fails with a list of all missing and invalid values, also those of `GDD_*`, or if a `.env`
    /// file is malformed.
    fn from_env() -> Result<Self, ConfigError> {
        let files = super::dotenv::load()?;
        let mut reader = Reader::new(&|name| std::env::var_os(name), &files);
        let settings = Self::read(&mut reader);
        // The server would report these only later, after the program has changed its tables.
        if let Err(ConfigError::Values(wrong)) = Config::from_lookup(|name| files.var(name)) {
            reader.mistakes.extend(wrong.iter().map(ToString::to_string));
        }
        let (settings, fields) = reader.finish(settings)?;
        let mut read = READ.lock().unwrap_or_else(PoisonError::into_inner);
        read.retain(|old| fields.iter().all(|new| new.name != old.name));
        read.extend(fields);
        Ok(settings)
    }

    /// Reads only the given variables, for a test.
    ///
    /// # Errors
    ///
    /// Fails with a list of all missing and invalid values.
    fn from_values<'a>(
        values: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Result<Self, ConfigError> {
        let values: Vec<_> = values.into_iter().collect();
        let look_up = |name: &str| {
            // If a name is repeated, its last value counts.
            let (_, value) = values.iter().rfind(|(key, _)| *key == name)?;
            Some(OsString::from(*value))
        };
        let files = Files::default();
        let mut reader = Reader::new(&look_up, &files);
        let settings = Self::read(&mut reader);
        let (settings, _fields) = reader.finish(settings)?;
        Ok(settings)
    }
}

/// Returns the fields of the structs that [`Settings::from_env`] has read.
pub(crate) fn settings() -> Vec<Setting> {
    READ.lock().unwrap_or_else(PoisonError::into_inner).clone()
}
