use contract::*;

#[doudou_rt::service]
pub trait Outlet {
    async fn put_item(&self, item: Article) -> doudou_rt::Result<Vec<Article>, AppError>;
}
