mod article;
mod comment;
mod user;

pub use article::{Article, ArticleTag, Favorite, Tag};
pub use comment::Comment;
pub use user::{Follow, User};
