//! The result of the comparison of a time zone with the server and its rows.

/// A report that the server or the rows contradict the time zone.
#[derive(Debug, Clone)]
pub struct ZoneMismatch {
    /// The contradictions and their cures.
    pub text: String,
    /// Whether no zone is declared, and stored rows show that it isn't UTC. A write would then put
    /// UTC beside them. One odd row is no such proof, nor is the server's zone alone, which describes
    /// most laptops.
    pub needs_declaration: bool,
}
