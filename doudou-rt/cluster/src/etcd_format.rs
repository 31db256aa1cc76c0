//! The formats of records in etcd. The settings name one even without the feature `etcd`.

/// The layout of keys and values in etcd.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum EtcdFormat {
    /// The key `/doudou/<lower-case service>/<node name>` with `{"host":…,"port":…}`.
    #[default]
    Doudou,
    /// The key `<service>_rest/<host:port>` with `{"Op":0,"Addr":…,"Metadata":…}`, as in
    /// go-doudou 2. Keys are case-sensitive, so a service is watched and announced both as written
    /// and in lower case.
    GoDoudou,
}

impl EtcdFormat {
    /// Returns the value of `GDD_ETCD_FORMAT` that selects this format.
    pub fn name(self) -> &'static str {
        match self {
            Self::Doudou => "doudou",
            Self::GoDoudou => "go-doudou",
        }
    }
}
