use doudou_rt::{Problem, ProblemType};

#[doudou_rt::service]
pub trait Shop {
    async fn get_item(&self) -> doudou_rt::Result<u8, AppError>;
}

#[derive(Debug, thiserror::Error, doudou_rt::Problem)]
pub enum AppError {
    #[error("not found")]
    #[status(404)]
    NotFound,
}

impl ProblemType for AppError {
    fn to_problem(&self) -> Problem {
        Problem::new(404)
    }

    fn from_problem(problem: Problem) -> Result<Self, Problem> {
        Err(problem)
    }
}
