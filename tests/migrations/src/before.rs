//! The tables of version 1. Each is named after its change in version 2.

use chrono::NaiveDateTime;
use doudou_db::Value;
use doudou_ddl::Table;

/// The columns that never change. The values of the others follow from them.
#[derive(Debug, Clone, Copy, PartialEq, Table)]
#[dd(skip)]
pub struct Base {
    #[dd(pk, auto)]
    pub id: u64,
    /// Differs between rows.
    pub seed: i64,
    /// Differs between the writes of a row.
    pub stamp: i64,
    /// The version that inserted the row.
    pub origin: u8,
    /// The version that wrote it last.
    pub writer: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Value)]
pub enum Size {
    Small,
    Large,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Value)]
pub enum Shade {
    Light,
    Dark,
    Neon,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Owner {
    #[dd(pk)]
    pub id: u64,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct AddOptional {
    #[dd(embed)]
    pub base: Base,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct AddRequired {
    #[dd(embed)]
    pub base: Base,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct AddDefault {
    #[dd(embed)]
    pub base: Base,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct AddFilled {
    #[dd(embed)]
    pub base: Base,
    pub body: String,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct DropOptional {
    #[dd(embed)]
    pub base: Base,
    #[dd(index)]
    pub note: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct DropRequired {
    #[dd(embed)]
    pub base: Base,
    pub stock: u32,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct RenameUnique {
    #[dd(embed)]
    pub base: Base,
    #[dd(unique)]
    pub mail: String,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct RenameOptional {
    #[dd(embed)]
    pub base: Base,
    pub note: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct RenameWiden {
    #[dd(embed)]
    pub base: Base,
    #[dd(default = 7, check = "stock < 2000000000")]
    pub stock: u32,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct RenameReference {
    #[dd(embed)]
    pub base: Base,
    #[dd(references(Owner.id))]
    pub owner: u64,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct WidenNumber {
    #[dd(embed)]
    pub base: Base,
    pub count: i32,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct WidenText {
    #[dd(embed)]
    pub base: Base,
    #[dd(type = "varchar(20)")]
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct NarrowNumber {
    #[dd(embed)]
    pub base: Base,
    pub count: i64,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct NarrowText {
    #[dd(embed)]
    pub base: Base,
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct RequireFilled {
    #[dd(embed)]
    pub base: Base,
    pub count: Option<i64>,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct MakeOptional {
    #[dd(embed)]
    pub base: Base,
    pub count: i64,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct AddMember {
    #[dd(embed)]
    pub base: Base,
    pub size: Size,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct RemoveMember {
    #[dd(embed)]
    pub base: Base,
    pub shade: Shade,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct AddUnique {
    #[dd(embed)]
    pub base: Base,
    pub code: i64,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct DropUnique {
    #[dd(embed)]
    pub base: Base,
    #[dd(unique)]
    pub code: i64,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct AddReference {
    #[dd(embed)]
    pub base: Base,
    pub owner_id: u64,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct AddCheck {
    #[dd(embed)]
    pub base: Base,
    pub count: i64,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct RemoveDefault {
    #[dd(embed)]
    pub base: Base,
    #[dd(default = 7)]
    pub stock: u32,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Split {
    #[dd(embed)]
    pub base: Base,
    pub name: String,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct OldName {
    #[dd(embed)]
    pub base: Base,
    #[dd(unique)]
    pub code: i64,
    pub stock: u32,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct DropTable {
    #[dd(embed)]
    pub base: Base,
    // Without these, the table would look like a former name of `AddTable`.
    pub width: i32,
    pub height: i32,
    pub depth: i32,
}

/// A key of two columns, and a time that neither a fill nor a step may change.
#[derive(Debug, Clone, PartialEq, Table)]
#[dd(pk(team, number))]
pub struct Person {
    pub team: String,
    pub number: u32,
    pub name: String,
    #[dd(on_update = "CURRENT_TIMESTAMP")]
    pub changed: Option<NaiveDateTime>,
}

// The changes below are refused while version 1 runs.

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Retype {
    #[dd(embed)]
    pub base: Base,
    pub count: String,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct RequireUnfilled {
    #[dd(embed)]
    pub base: Base,
    pub count: Option<i64>,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct AddRequiredTime {
    #[dd(embed)]
    pub base: Base,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct AddRequiredUnique {
    #[dd(embed)]
    pub base: Base,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct DropUniqueRequired {
    #[dd(embed)]
    pub base: Base,
    #[dd(unique)]
    pub code: i64,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct UnstatedRename {
    #[dd(embed)]
    pub base: Base,
    pub stock: u32,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct BadFill {
    #[dd(embed)]
    pub base: Base,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct RenameKey {
    #[dd(pk)]
    pub id: u64,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Login {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(unique)]
    pub name: String,
    #[dd(deleted)]
    pub gone: bool,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Account {
    #[dd(pk, auto)]
    pub id: i64,
    #[dd(unique)]
    pub name: String,
}

#[derive(Debug, Clone, PartialEq, Table)]
pub struct Tax {
    #[dd(pk)]
    pub id: i32,
    #[dd(default = 19)]
    pub rate: i32,
    #[dd(default = false)]
    pub is_due: bool,
    #[dd(default = "'Small'")]
    pub size: Size,
    pub gained: Option<i32>,
    #[dd(default = 1)]
    pub lost: Option<i32>,
    #[dd(default = "'2020-01-01'")]
    pub since: chrono::NaiveDate,
    #[dd(default = "'it''s'")]
    pub note: String,
}
