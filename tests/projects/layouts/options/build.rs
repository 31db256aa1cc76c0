fn main() {
    println!("cargo::rustc-check-cfg=cfg(has_items)");
    println!("cargo::rustc-cfg=has_items");
    doudou_build::configure()
        .type_attribute("ShopClient", "#[derive(Debug)]")
        .type_attribute("ShopClient", "#[deprecated]")
        .type_attribute("ShopServer", "#[derive(Clone, PartialEq)]")
        .compile("svc.rs");
}
