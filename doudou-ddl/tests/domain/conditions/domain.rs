use doudou_ddl::Table as Entity;

/**
 * Parcels.
 *
 * Lost ones too.
 */
#[cfg_attr(not(test), derive(Entity), cfg_attr(true, dd(name = "parcels")))]
#[cfg_attr(test, dd(name = "test_parcels"))]
pub struct Parcel {
    #[dd(pk)]
    pub id: u64,
    #[doc = include_str!("code.txt")]
    #[cfg_attr(any(), dd(unique), sqlx(rename = "other"))]
    pub code: String,
    /// This package has `cli` among its default features.
    #[cfg(feature = "cli")]
    #[cfg_attr(feature = "cli", dd(index))]
    pub shelf: u32,
    #[cfg_attr(feature = "unheard-of", dd(index))]
    pub grams: u32,
}

#[cfg_attr(test, derive(doudou_ddl::Table))]
pub struct OnlyInTests {
    pub id: u64,
}

#[add_timestamps]
#[derive(doudou_ddl::Table)]
pub struct Stamped {
    #[dd(pk)]
    pub id: u64,
}

with_id! {
    #[derive(doudou_ddl::Table)]
    pub struct Hidden {}
}
