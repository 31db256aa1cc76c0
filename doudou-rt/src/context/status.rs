//! The success status that a method of a `#[lenient]` service chooses at run time.

use std::cell::Cell;

use futures_util::FutureExt as _;
use http::StatusCode;
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};

use crate::{Body, Response};

tokio::task_local! {
    static CHOSEN: Cell<Option<StatusCode>>;
}

/// Replaces the status of the running method's successful response. A 204 or 205 has no body.
///
/// It reproduces a server whose callers rely on another status than its document declares. The
/// generated document doesn't change, so a new API uses `#[status]` or a result enum instead.
///
/// The trait needs `#[lenient]`, `status` must be from 200 to 299, and the call must be in the
/// method's own task. Otherwise it only logs an error.
pub fn set_status(status: u16) {
    let is_stored = match StatusCode::from_u16(status) {
        Ok(code) if code.is_success() => CHOSEN.try_with(|chosen| chosen.set(Some(code))).is_ok(),
        _ => false,
    };
    if !is_stored {
        tracing::error!(
            "`set_status({status})` is ignored: it needs a status from 200 to 299, and a method of \
             a trait with `#[lenient]`"
        );
    }
}

/// Runs a method that may call [`set_status`].
pub(crate) fn scope<E>(
    answer: impl Future<Output = Result<Response, E>>,
) -> impl Future<Output = Result<Response, E>> {
    CHOSEN.scope(Cell::new(None), answer.map(|answer| answer.map(apply)))
}

/// Gives a success the status that the running method has chosen, if any.
pub(crate) fn apply(mut response: Response) -> Response {
    if let Ok(Some(status)) = CHOSEN.try_with(Cell::take)
        && response.status().is_success()
        && response.status() != StatusCode::PARTIAL_CONTENT
    {
        *response.status_mut() = status;
        if matches!(status, StatusCode::NO_CONTENT | StatusCode::RESET_CONTENT) {
            *response.body_mut() = Body::empty();
            response.headers_mut().remove(CONTENT_TYPE);
            response.headers_mut().remove(CONTENT_LENGTH);
        }
    }
    response
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt as _;

    use super::*;

    async fn sent(declared: StatusCode, chosen: u16) -> (u16, usize) {
        let answer = scope(async {
            set_status(chosen);
            tokio::task::yield_now().await;
            http::Response::builder().status(declared).body(Body::from(b"{}".to_vec()))
        });
        let (head, body) = answer.await.unwrap().into_parts();
        (head.status.as_u16(), body.collect().await.unwrap().to_bytes().len())
    }

    #[tokio::test]
    async fn only_its_own_success_gets_the_chosen_status() {
        let found = tokio::join!(
            sent(StatusCode::OK, 201),
            sent(StatusCode::OK, 204),
            sent(StatusCode::OK, 404),
            sent(StatusCode::NOT_MODIFIED, 201),
        );
        assert_eq!(found, ((201, 2), (204, 0), (200, 2), (304, 2)));
    }
}
