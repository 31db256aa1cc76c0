#[doudou_rt::service]
pub trait Shop {
    async fn get_item(&self) -> doudou_rt::Result<u8>;
}
