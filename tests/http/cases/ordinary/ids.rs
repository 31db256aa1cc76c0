//! Ids that macros declare.

use uuid::Uuid;

macro_rules! id {
    ($name:ident, $inner:ty) => {
        #[derive(Debug, Clone, PartialEq, serde::Serialize, serde::Deserialize)]
        pub struct $name(pub $inner);
    };
}

id!(PatientId, Uuid);
id!(DoctorId, Uuid);
id!(RoomNumber, u16);
