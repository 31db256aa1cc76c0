doudou_rt::include_service!(mod shop, "svc");

fn main() {}
