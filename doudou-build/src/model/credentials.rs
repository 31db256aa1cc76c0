//! Principal types, and the names of the client functions that set credentials.

use std::collections::{BTreeSet, HashMap};

use super::{Method, Scheme, Service};

impl Method {
    /// Returns `P` of a `Context<P>`, or of a `Context<Option<P>>` if authentication is optional.
    pub(crate) fn principal(&self) -> Option<&str> {
        let argument = self.context.as_deref().filter(|argument| *argument != "()")?;
        if !self.anonymous {
            return Some(argument);
        }
        let (path, inner) = argument.strip_suffix('>')?.split_once('<')?;
        let is_option = path == "Option" || path.ends_with("::option::Option");
        if is_option { Some(inner) } else { None }
    }
}

impl Service {
    /// Whether any method has `#[callers]`.
    #[must_use]
    pub fn has_callers(&self) -> bool {
        self.methods.iter().any(|method| !method.callers.is_empty())
    }

    /// Returns the name that identifies this service in the tokens of its callers.
    pub(crate) fn callee(&self) -> String {
        format!("{}/{}", self.package.name, self.name)
    }

    /// Returns the names of the API keys that are sent in the query.
    pub(crate) fn query_keys(&self) -> &BTreeSet<String> {
        self.query_keys.get_or_init(|| {
            let schemes = self.methods.iter().flat_map(|method| &method.security);
            let names = schemes.filter_map(|scheme| match scheme {
                Scheme::ApiKey { place: "query", name } => Some(name.clone()),
                _ => None,
            });
            names.collect()
        })
    }

    /// Returns the authentication schemes in use, each with a unique client function name.
    ///
    /// A single API key gets `with_api_key`. Several keys are distinguished by name, then by
    /// location, then by a number.
    pub(crate) fn credential_setters(&self) -> Vec<(&Scheme, String)> {
        let schemes: BTreeSet<&Scheme> =
            self.methods.iter().flat_map(|method| &method.security).collect();

        let mut key_count = 0;
        let mut keys_per_name: HashMap<String, usize> = HashMap::new();
        for scheme in &schemes {
            if let Scheme::ApiKey { name, .. } = scheme {
                key_count += 1;
                *keys_per_name.entry(identifier(name)).or_default() += 1;
            }
        }

        let mut taken = BTreeSet::from(["with_context".to_owned()]);
        let mut setters = Vec::new();
        for scheme in schemes {
            let base = match scheme {
                Scheme::Basic => "with_basic".to_owned(),
                Scheme::Bearer => "with_bearer".to_owned(),
                Scheme::Token { prefix } => format!("with_{}", identifier(prefix)),
                Scheme::ApiKey { .. } if key_count == 1 => "with_api_key".to_owned(),
                Scheme::ApiKey { place, name } => {
                    let name = identifier(name);
                    match keys_per_name[&name] {
                        1 => format!("with_api_key_{name}"),
                        _ => format!("with_api_key_{place}_{name}"),
                    }
                }
            };
            setters.push((scheme, super::names::unique(&base, &mut taken)));
        }
        setters
    }
}

fn identifier(name: &str) -> String {
    name.to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_")
}
