//! The options that carry credentials.

use super::Emitter;
use super::names::Properties;
use super::syntax::{self, Docs, key, member, string};
use crate::model::Scheme;

/// The other options of a client, including those of `fetch`.
const OPTIONS: &str = "baseUrl body cache credentials dispatcher duplex fetch headers integrity \
    keepalive method mode priority reconnects redirect referrer referrerPolicy renew signal \
    timeout window";

impl Emitter<'_> {
    /// Returns the schemes of the service with the names of their options.
    pub(super) fn schemes(&self) -> Vec<(&Scheme, String)> {
        let mut names = Properties::beside(OPTIONS);
        let setters = self.service.credential_setters().into_iter();
        setters
            .map(|(scheme, setter)| (scheme, names.add(setter.trim_start_matches("with_"))))
            .collect()
    }

    pub(super) fn auth_options(&self) -> String {
        let mut members = Vec::new();
        for (scheme, option) in self.schemes() {
            let Location { place, name, prefix } = location(scheme);
            let docs = match prefix {
                Some(prefix) => format!("Sent as `Authorization: {prefix} …`."),
                None => format!("Sent in the {place} `{name}`."),
            };
            let credential = match scheme {
                Scheme::Basic => "{ user: string; password: string }",
                _ => "string",
            };
            let ty = format!("{}<{credential}>", self.import("AuthSource"));
            members.push(member(&Docs::of(&docs), &option, false, &ty));
        }
        Docs::of("Credentials. A call sends the first one that its method accepts.")
            .on(&syntax::interface("AuthOptions", &members))
    }

    /// Returns the table from which the runtime reads the location of each credential.
    pub(super) fn auth_schemes(&self) -> String {
        let rows = self.schemes().into_iter().map(|(scheme, option)| {
            let Location { place, name, prefix } = location(scheme);
            let mut row = vec![format!("in: {}", string(place)), format!("name: {}", string(name))];
            if let Some(prefix) = prefix {
                row.push(format!("prefix: {}", string(&format!("{prefix} "))));
            }
            format!("{}: {}", key(&option), syntax::object(&row))
        });
        format!(
            "const authSchemes: Record<string, {{ in: string; name: string; prefix?: string }}> = {{{}}};",
            syntax::lines(&rows.collect::<Vec<_>>(), ",")
        )
    }
}

/// The position of a credential in a request.
struct Location<'a> {
    /// `header`, `query` or `cookie`.
    place: &'a str,
    name: &'a str,
    /// The word before the credential, such as `Bearer`.
    prefix: Option<&'a str>,
}

fn location(scheme: &Scheme) -> Location<'_> {
    let prefix = match scheme {
        Scheme::Basic => "Basic",
        Scheme::Bearer => "Bearer",
        Scheme::Token { prefix } => prefix.as_str(),
        Scheme::ApiKey { place, name } => return Location { place, name, prefix: None },
    };
    Location { place: "header", name: "authorization", prefix: Some(prefix) }
}
