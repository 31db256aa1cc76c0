use crate::*;

#[doudou_rt::service]
pub trait Shop {
    async fn get_item(&self) -> doudou_rt::Result<Own>;
    async fn get_second(&self) -> doudou_rt::Result<crate::Exported>;
    async fn get_third(&self) -> doudou_rt::Result<super::inline::Inline>;
    async fn get_fourth(&self) -> doudou_rt::Result<item::Item>;
    async fn get_fifth(&self) -> doudou_rt::Result<item::part::Part>;
}
