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
    /// The variable that names the zone, with its file, and whether its value is `Local`.
    pub(crate) variable: Option<(String, bool)>,
    /// `DB_TIME_ZONE_CONFIRMED`.
    pub confirmed: Option<Zone>,
}

impl Declaration {
    /// Whether the zone is that of the process, and so may be another one on another machine.
    pub fn is_local(&self) -> bool {
        match self.variable {
            Some((_, is_local)) => is_local && (self.has_local_url || self.parameters.is_empty()),
            None => self.has_local_url,
        }
    }

    /// Whether `DB_TIME_ZONE_CONFIRMED` names this zone.
    pub fn confirms(&self, zone: &Zone) -> bool {
        self.confirmed.as_ref().is_some_and(|confirmed| confirmed.agrees_with(zone))
    }

    /// Lists the URL's parameters for a message, if they alone declare the zone.
    pub fn only_parameters(&self) -> Option<String> {
        self.listed_parameters().filter(|_| self.variable.is_none())
    }

    pub(crate) fn listed_parameters(&self) -> Option<String> {
        (!self.parameters.is_empty()).then(|| format!("`{}`", self.parameters.join("` and `")))
    }

    /// Names a zone with its source: `Asia/Shanghai, from DB_TIME_ZONE in .env`.
    pub fn describe(&self, zone: &Zone) -> String {
        let source = match (&self.variable, self.listed_parameters()) {
            (Some((variable, _)), _) => variable.clone(),
            (None, Some(parameters)) => format!("{parameters} in the URL"),
            (None, None) if self.has_local_url => "the JDBC URL, which names none".to_owned(),
            (None, None) => return format!("{zone}, because none is declared"),
        };
        let process = if self.is_local() { " (the zone of this process)" } else { "" };
        format!("{}{process}, from {source}", zone.label())
    }
}
