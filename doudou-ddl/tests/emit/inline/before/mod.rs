use doudou_ddl::Table;

#[derive(Debug, Clone, Copy, PartialEq, Eq, sqlx::Type)]
pub enum Kind {
    A,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, sqlx::Type)]
pub enum Size {
    Small,
}

#[derive(Table)]
pub struct Top {
    pub kind: Kind,
    pub level: inner::Level,
}

pub mod inner {
    use super::Size;
    use chrono::NaiveDateTime;
    use doudou_ddl::Table;

    #[derive(Debug, Clone, Copy, PartialEq, Eq, sqlx::Type)]
    pub enum Kind {
        X,
    }

    #[derive(Debug, Clone, Copy, PartialEq, Eq, sqlx::Type)]
    pub enum Level {
        Low,
    }

    #[derive(Table)]
    pub struct Low {
        pub kind: Kind,
        pub size: Size,
        pub seen: NaiveDateTime,
    }
}
