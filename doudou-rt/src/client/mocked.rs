//! Calls that a test's closures answer. For the code that doudou-link generates.

use std::any::Any;
use std::sync::Arc;

use super::{Answer, Call, Client, ClientError};

impl Client {
    /// Creates a client that carries a generated mock.
    #[doc(hidden)]
    pub fn of_mock(mock: impl Any + Send + Sync) -> Self {
        let untyped = Self::in_memory(|request| {
            panic!("a mock answers only its own methods, not {}", request.uri().path())
        });
        Self { mock: Some(Arc::new(mock)), ..untyped }
    }

    /// Returns the mock, if the client carries one of this type.
    #[doc(hidden)]
    pub fn mock<M: Any>(&self) -> Option<&M> {
        self.mock.as_ref()?.downcast_ref()
    }
}

impl<T: Send + 'static, E: Send + 'static> Call<T, E> {
    /// Creates a call that runs `answer` when it is awaited.
    #[doc(hidden)]
    pub fn mocked(answer: impl FnOnce() -> Result<T, ClientError<E>> + Send + 'static) -> Self {
        let exchange = Box::pin(async { Ok(Answer::mocked(Box::new(answer()))) });
        Self::of_mock(exchange, |answer| {
            let result = answer.into_mocked().and_then(|result| result.downcast().ok());
            *result.expect("the exchange returns the result of `answer`")
        })
    }
}
