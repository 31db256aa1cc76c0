//! An application before and after it gets tenants.
#![allow(missing_docs, missing_debug_implementations)]

pub mod after;
pub mod before;
pub mod clinic;
pub mod domains;
pub mod instants;
pub mod keyed;
pub mod legacy;
pub mod moments;
pub mod office;
pub mod reception;
pub mod sites;
pub mod uuids;
pub mod wide;
pub mod widened;
pub mod zoned;

doudou_rt::include_tables!(pub mod dao, "after");
doudou_rt::include_tables!(pub mod clinic_dao, "clinic");
doudou_rt::include_tables!(pub mod domains_dao, "domains");
doudou_rt::include_tables!(pub mod instants_dao, "instants");
doudou_rt::include_tables!(pub mod keyed_dao, "keyed");
doudou_rt::include_tables!(pub mod legacy_dao, "legacy");
doudou_rt::include_tables!(pub mod moments_dao, "moments");
doudou_rt::include_tables!(pub mod old_dao, "before");
doudou_rt::include_tables!(pub mod sites_dao, "sites");
doudou_rt::include_tables!(pub mod uuids_dao, "uuids");
doudou_rt::include_tables!(pub mod wide_dao, "wide");
doudou_rt::include_tables!(pub mod widened_dao, "widened");
doudou_rt::include_tables!(pub mod zoned_dao, "zoned");
