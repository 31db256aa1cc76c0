//! `SeaORM`, on a pool like that of handwritten sqlx.

use sea_orm::entity::prelude::*;
use sea_orm::{NotSet, QueryOrder as _, Set};

use crate::domain::Person;
use crate::work::{self, Answer, MIN_AGE, Task};

#[derive(Clone, Debug, DeriveEntityModel)]
#[sea_orm(table_name = "person")]
pub struct Model {
    #[sea_orm(primary_key)]
    pub id: i64,
    pub name: String,
    pub email: Option<String>,
    pub team: i32,
    pub age: i32,
    pub active: bool,
    pub score: f64,
}

#[derive(Clone, Copy, Debug, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

fn read(Model { id, name, email, team, age, active, score }: Model) -> Person {
    Person { id, name, email, team, age, active, score }
}

pub async fn run(db: &DatabaseConnection, task: Task) -> work::Result<Answer> {
    Ok(match task {
        Task::Get(id) => Answer::One(read(Entity::find_by_id(id).one(db).await?.ok_or("no row")?)),
        Task::Page { team, with_total } => {
            let query =
                Entity::find().filter(Column::Team.eq(team)).filter(Column::Age.gte(MIN_AGE));
            let pages = query.order_by_asc(Column::Id).paginate(db, 20);
            let total = if with_total { Some(pages.num_items().await?) } else { None };
            Answer::Page(pages.fetch_page(1).await?.into_iter().map(read).collect(), total)
        }
        Task::Insert(rows) => {
            let rows = rows.into_iter().map(|row| ActiveModel {
                id: NotSet,
                name: Set(row.name),
                email: Set(row.email),
                team: Set(row.team),
                age: Set(row.age),
                active: Set(row.active),
                score: Set(row.score),
            });
            Answer::Inserted(Entity::insert_many(rows).exec_without_returning(db).await?)
        }
    })
}
