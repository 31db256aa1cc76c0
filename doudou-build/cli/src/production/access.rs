//! Refuses to deploy undecided access, and finds the services that need a management password.

use std::fs;

use doudou_text::dotenv::is_development;

use super::service::{Service, System};
use crate::outcome::{Result, failure};
use crate::project::Declared;
use crate::{files, gateway};

pub(super) const MANAGE_PASSWORD: &str = "GDD_MANAGE_PASS";

/// Fails if a chosen service wouldn't start in the profile, because it has `#[undecided_access]`.
pub(super) fn require_decided(system: &System<'_>) -> Result<()> {
    for service in system.chosen() {
        let profile = service.settings.value("GDD_ENV").unwrap_or(&system.profile);
        if is_development(profile) || !may_be_undecided(service) {
            continue;
        }
        let options = gateway::target("unix", "linux");
        for declared in Declared::read_with(service.package.folder(), None, &options)? {
            let undecided = declared.model.methods.iter().find(|method| method.is_undecided);
            if let Some(method) = undecided.filter(|_| declared.has_server) {
                return Err(failure!(
                    "`{}` of {} has `#[undecided_access]`, so the service starts only in development",
                    method.name,
                    service.name
                )
                .help(
                    "say who may call it: `#[security(bearer)] #[roles(\"ADMIN\")]`, or \
                     `#[security(none)]` for anyone",
                ));
            }
        }
    }
    Ok(())
}

/// Whether a source file has the attribute's name. Other packages aren't read, so their build
/// scripts may do what this command can't interpret.
fn may_be_undecided(service: &Service<'_>) -> bool {
    let sources = files::rust_files(service.package.declarations().folder());
    sources.iter().flat_map(fs::read_to_string).any(|text| text.contains("undecided_access"))
}

/// Whether a service's pages are on the port of its API, and its profile says nothing of a password.
pub(super) fn lacks_password(service: &Service<'_>) -> bool {
    let settings = &service.settings;
    let has_pages = settings.value("GDD_MANAGE_ENABLE").is_none() || settings.config.manage_enable;
    has_pages && service.manage_port().is_none() && !settings.secret.contains_key(MANAGE_PASSWORD)
}
