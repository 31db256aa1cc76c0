"""Writes the same service with axum, utoipa and SeaORM: a file of five handlers for each table.

It has no client, and its lists can only be sorted by the key.
"""

from string import Template

MANIFEST = """\
[package]
name = "peer"
version = "0.1.0"
edition = "2024"

[dependencies]
axum = "0.8"
sea-orm = { version = "2", default-features = false, features = ["macros", "sqlx-sqlite", "runtime-tokio"] }
serde = { version = "1", features = ["derive"] }
thiserror = "2"
tokio = { version = "1", features = ["macros", "rt-multi-thread"] }
utoipa = { version = "6", features = ["axum_extras"] }
utoipa-axum = "0.3"

# As in a new doudou project.
[profile.dev]
debug = "line-tables-only"

[profile.dev.package."*"]
debug = false
incremental = false
"""

MAIN = """\
#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let db = sea_orm::Database::connect(std::env::var("DATABASE_URL")?).await?;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    Ok(axum::serve(listener, peer::app(db)).await?)
}
"""

LIBRARY = Template("""\
pub mod entities;
pub mod handlers;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};

#[derive(serde::Serialize, utoipa::ToSchema)]
pub struct Page<T> {
    pub items: Vec<T>,
    pub next_page_token: Option<i64>,
}

#[derive(serde::Serialize, utoipa::ToSchema)]
pub struct Problem {
    pub detail: String,
}

#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    #[error("no row has this key")]
    NotFound,
    #[error(transparent)]
    Database(#[from] sea_orm::DbErr),
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let status = match self {
            Self::NotFound => StatusCode::NOT_FOUND,
            Self::Database(_) => StatusCode::INTERNAL_SERVER_ERROR,
        };
        (status, axum::Json(Problem { detail: self.to_string() })).into_response()
    }
}

pub fn app(db: sea_orm::DatabaseConnection) -> axum::Router {
    let mut routes = utoipa_axum::router::OpenApiRouter::new();
$merges
    let (router, document) = routes.split_for_parts();
    router.route("/openapi.json", axum::routing::get(async || axum::Json(document))).with_state(db)
}
""")

ENTITY = Template("""\
use sea_orm::entity::prelude::*;

#[derive(Clone, Debug, PartialEq, DeriveEntityModel, serde::Serialize, serde::Deserialize, utoipa::ToSchema)]
#[sea_orm(table_name = "$table")]
#[schema(as = $Row)]
pub struct Model {
    #[sea_orm(primary_key)]
    pub id: i64,
$fields}

#[derive(Clone, Copy, Debug, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}
""")

HANDLERS = Template("""\
use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use sea_orm::{ActiveModelTrait, ColumnTrait, DatabaseConnection, EntityTrait, QueryFilter, QueryOrder, QuerySelect, Set};
use serde::{Deserialize, Serialize};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::entities::$table::{ActiveModel, Column, Entity, Model};
use crate::{ApiError, Page, Problem};

#[derive(Debug, Default, Serialize, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
pub struct ${Row}Query {
    pub id: Option<i64>,
$filter_fields    pub order_by: Option<String>,
    pub page_size: Option<u64>,
    pub page_token: Option<i64>,
}

#[derive(Debug, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct New$Row {
$fields}

#[derive(Debug, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ${Row}Update {
$fields}

pub fn router() -> OpenApiRouter<DatabaseConnection> {
    OpenApiRouter::new()
        .routes(routes!(list_$table, add_$table))
        .routes(routes!(get_$table, update_$table, delete_$table))
}

/// Lists the rows.
#[utoipa::path(get, path = "/$table", params(${Row}Query), responses((status = 200, body = Page<Model>)))]
async fn list_$table(State(db): State<DatabaseConnection>, Query(query): Query<${Row}Query>) -> Result<Json<Page<Model>>, ApiError> {
    let mut select = Entity::find();
$filters    if let Some(last) = query.page_token {
        select = select.filter(Column::Id.gt(last));
    }
    select = match query.order_by.as_deref() {
        Some("-id") => select.order_by_desc(Column::Id),
        _ => select.order_by_asc(Column::Id),
    };
    let items = select.limit(query.page_size.unwrap_or(50)).all(&db).await?;
    Ok(Json(Page { next_page_token: items.last().map(|row| row.id), items }))
}

/// Finds a row.
#[utoipa::path(get, path = "/$table/{id}", responses((status = 200, body = Model), (status = 404, body = Problem)))]
async fn get_$table(State(db): State<DatabaseConnection>, Path(id): Path<i64>) -> Result<Json<Model>, ApiError> {
    Entity::find_by_id(id).one(&db).await?.map(Json).ok_or(ApiError::NotFound)
}

/// Adds a row.
#[utoipa::path(post, path = "/$table", responses((status = 201, body = Model), (status = 409, body = Problem)))]
async fn add_$table(State(db): State<DatabaseConnection>, Json(row): Json<New$Row>) -> Result<(StatusCode, Json<Model>), ApiError> {
    let model = ActiveModel { $sets..Default::default() };
    Ok((StatusCode::CREATED, Json(model.insert(&db).await?)))
}

/// Deletes a row.
#[utoipa::path(delete, path = "/$table/{id}", responses((status = 204), (status = 404, body = Problem)))]
async fn delete_$table(State(db): State<DatabaseConnection>, Path(id): Path<i64>) -> Result<StatusCode, ApiError> {
    match Entity::delete_by_id(id).exec(&db).await?.rows_affected {
        0 => Err(ApiError::NotFound),
        _ => Ok(StatusCode::NO_CONTENT),
    }
}

/// Replaces the values of a row.
#[utoipa::path(put, path = "/$table/{id}", responses((status = 200, body = Model), (status = 404, body = Problem)))]
async fn update_$table(State(db): State<DatabaseConnection>, Path(id): Path<i64>, Json(row): Json<${Row}Update>) -> Result<Json<Model>, ApiError> {
    let model = ActiveModel { id: Set(id), $sets..Default::default() };
    Ok(Json(model.update(&db).await?))
}
""")


def filter_by(name):
    return f"    if let Some(value) = query.{name} {{\n        select = select.filter(Column::{name.title()}.eq(value));\n    }}\n"


def files(schema):
    """Returns the text of each file, by its path in the project."""
    modules = "".join(f"pub mod {table.name};\n" for table in schema)
    merges = "\n".join(f"    routes = routes.merge(handlers::{table.name}::router());" for table in schema)
    made = {
        "Cargo.toml": MANIFEST,
        "src/main.rs": MAIN,
        "src/lib.rs": LIBRARY.substitute(merges=merges),
        "src/entities/mod.rs": modules,
        "src/handlers/mod.rs": modules,
    }
    for name, columns in schema:
        indexed = [column for column in columns if column.is_indexed]
        values = {
            "table": name,
            "Row": name.title(),
            "fields": "".join(f"    pub {column.name}: Option<{column.rust}>,\n" for column in columns),
            "filter_fields": "".join(f"    pub {column.name}: Option<{column.rust}>,\n" for column in indexed),
            "filters": "".join(map(filter_by, ["id"] + [column.name for column in indexed])),
            "sets": "".join(f"{column.name}: Set(row.{column.name}), " for column in columns),
        }
        made[f"src/entities/{name}.rs"] = ENTITY.substitute(values)
        made[f"src/handlers/{name}.rs"] = HANDLERS.substitute(values)
    return made
