//! The settings that declare a time zone, for the messages that name them.

use crate::Zone;

/// Whether a text stands for the zone of the process.
pub fn is_local(zone: &str) -> bool {
    zone.trim().trim_matches(['\'', '"']).eq_ignore_ascii_case("Local")
}

/// The origin of a database's time zone.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Declaration {
    /// The names of the URL's parameters that name a zone, as they are written.
    pub(crate) parameters: Vec<String>,
    /// Whether the URL asks for the zone of the process.
    pub(crate) has_local_url: bool,
    /// Whether the URL has Go's quoted `time_zone`, but no `loc`. Go then still writes UTC.
    pub(crate) lacks_loc: bool,
    /// `DB_TIME_ZONE`, if it is set.
    pub(crate) variable: Option<ZoneVariable>,
    /// `DB_TIME_ZONE_CONFIRMED`.
    pub confirmed: Option<Zone>,
}

/// The variable that names a time zone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ZoneVariable {
    /// Its name and its file, for messages: `DB_TIME_ZONE in .env`.
    pub(crate) origin: String,
    /// Whether its value is `Local`.
    pub(crate) is_local: bool,
}

impl Declaration {
    /// Whether the zone is that of the process, and so may be another one on another machine.
    pub fn is_local(&self) -> bool {
        let Some(variable) = &self.variable else { return self.has_local_url };
        // The variable must agree with a zone that the URL names, so such a zone is the same
        // everywhere.
        let url_names_zone = !self.has_local_url && !self.parameters.is_empty();
        variable.is_local && !url_names_zone
    }

    /// Whether `DB_TIME_ZONE_CONFIRMED` names this zone.
    pub fn confirms(&self, zone: &Zone) -> bool {
        self.confirmed.as_ref().is_some_and(|confirmed| confirmed.agrees_with(zone))
    }

    /// Lists the URL's parameters for a message, if they alone declare the zone.
    pub fn only_parameters(&self) -> Option<String> {
        if self.variable.is_some() {
            return None;
        }
        self.listed_parameters()
    }

    /// Lists the URL's parameters that name a zone for a message, if it has any.
    pub(crate) fn listed_parameters(&self) -> Option<String> {
        if self.parameters.is_empty() {
            return None;
        }
        Some(format!("`{}`", self.parameters.join("` and `")))
    }

    /// Names a zone with its source: `Asia/Shanghai, from DB_TIME_ZONE in .env`.
    pub fn describe(&self, zone: &Zone) -> String {
        let source = match (&self.variable, self.listed_parameters()) {
            (Some(variable), _) => variable.origin.clone(),
            (None, Some(parameters)) => format!("{parameters} in the URL"),
            // Only a JDBC URL asks for the zone of the process without a parameter.
            (None, None) if self.has_local_url => "the JDBC URL, which names none".to_owned(),
            (None, None) => return format!("{zone}, because none is declared"),
        };
        let process = if self.is_local() { " (the zone of this process)" } else { "" };
        format!("{}{process}, from {source}", zone.label())
    }
}
