#![cfg(feature = "extra")]

#[derive(doudou_ddl::Table)]
pub struct InGuardedFile {
    #[dd(pk)]
    pub id: u64,
}
