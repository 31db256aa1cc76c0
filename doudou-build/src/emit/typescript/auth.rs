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
        let members = self.schemes().into_iter().map(|(scheme, option)| {
            let docs = match location(scheme) {
                (_, _, Some(prefix)) => format!("Sent as `Authorization: {prefix} …`."),
                (place, name, None) => format!("Sent in the {place} `{name}`."),
            };
            let ty = match scheme {
                Scheme::Basic => "{ user: string; password: string }",
                _ => "string",
            };
            member(
                &Docs::of(&docs),
                &option,
                false,
                &format!("{}<{ty}>", self.import("AuthSource")),
            )
        });
        Docs::of("Credentials. A call sends the first one that its method accepts.")
            .on(&syntax::interface("AuthOptions", &members.collect::<Vec<_>>()))
    }

    /// Returns the table from which the runtime reads the location of each credential.
    pub(super) fn auth_schemes(&self) -> String {
        let rows = self.schemes().into_iter().map(|(scheme, option)| {
            let (place, name, prefix) = location(scheme);
            let mut row = vec![format!("in: {}", string(place)), format!("name: {}", string(name))];
            row.extend(prefix.map(|prefix| format!("prefix: {}", string(&format!("{prefix} ")))));
            format!("{}: {}", key(&option), syntax::object(&row))
        });
        format!(
            "const authSchemes: Record<string, {{ in: string; name: string; prefix?: string }}> = {{{}}};",
            syntax::lines(&rows.collect::<Vec<_>>(), ",")
        )
    }
}

/// Returns the location and name of a credential, and the word before it.
fn location(scheme: &Scheme) -> (&str, &str, Option<&str>) {
    let authorization = |prefix| ("header", "authorization", Some(prefix));
    match scheme {
        Scheme::Basic => authorization("Basic"),
        Scheme::Bearer => authorization("Bearer"),
        Scheme::Token { prefix } => authorization(prefix),
        Scheme::ApiKey { place, name } => (place, name, None),
    }
}
