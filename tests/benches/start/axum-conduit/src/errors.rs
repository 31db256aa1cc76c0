//! The error of all handlers.

use std::any::Any;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::json;

pub struct Error(pub StatusCode, pub String);

pub type Result<T, E = Error> = std::result::Result<T, E>;
pub type Answer<T> = Result<Json<T>>;
pub type Created<T> = Result<(StatusCode, Json<T>)>;

pub fn refuse(status: StatusCode) -> Error {
    Error(status, status.to_string())
}

impl<E: std::error::Error + 'static> From<E> for Error {
    fn from(error: E) -> Self {
        let any: &dyn Any = &error;
        let status = match any.downcast_ref() {
            Some(sqlx::Error::RowNotFound) => StatusCode::NOT_FOUND,
            Some(sqlx::Error::Database(database_error)) if database_error.is_unique_violation() => {
                StatusCode::CONFLICT
            }
            _ if any.is::<garde::Report>() => StatusCode::UNPROCESSABLE_ENTITY,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        };
        Self(status, error.to_string())
    }
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        (self.0, Json(json!({"errors": {"body": [self.1]}}))).into_response()
    }
}
