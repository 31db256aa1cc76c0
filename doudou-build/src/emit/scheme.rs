//! Generates an authentication scheme, for the routes of methods and for that of the MCP tools.

use crate::model::Scheme;

/// Returns the expression for the runtime's `Scheme`.
pub(super) fn scheme(scheme: &Scheme) -> String {
    match scheme {
        Scheme::Basic => "::doudou_rt::Scheme::Basic".to_owned(),
        Scheme::Bearer => "::doudou_rt::Scheme::Bearer".to_owned(),
        Scheme::Token { prefix } => format!("::doudou_rt::Scheme::Token {{ prefix: {prefix:?} }}"),
        Scheme::ApiKey { place, name } => {
            let place = match *place {
                "query" => "Query",
                "cookie" => "Cookie",
                _ => "Header",
            };
            format!(
                "::doudou_rt::Scheme::ApiKey {{ place: ::doudou_rt::KeyPlace::{place}, name: {name:?} }}"
            )
        }
    }
}
