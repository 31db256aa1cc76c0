doudou_rt::include_service!(pub mod shop, "svc");
doudou_rt::include_service!(pub mod served, "served");

pub async fn item(client: &shop::ShopClient) -> Option<contract::Article> {
    client.get_item().await.ok()
}
