pub mod svc;
doudou_rt::include_service!(pub mod shop, "svc");

pub fn same(a: &shop::ShopServer<u8>, b: &shop::ShopServer<u8>) -> bool {
    a == b
}
