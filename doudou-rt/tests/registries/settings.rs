//! The variables of Nacos and Consul.

use doudou_registries::{Consul, Nacos};
use doudou_rt::config::unknown_variables;
use doudou_test_support::ran_with_variables;

#[test]
fn an_address_may_be_written_as_in_spring_or_as_in_go_doudou() {
    let addresses = "a, b:1, [::1], http://c:8848/nacos/, http://d:8848/, http://e/registry";
    assert_eq!(
        format!("{:?}", Nacos::from_values([("GDD_NACOS_SERVER_ADDR", addresses)]).unwrap()),
        "Nacos(*_rest in public/DEFAULT_GROUP at http://a:8848/nacos, http://b:1/nacos, \
         http://[::1]:8848/nacos, http://c:8848/nacos, http://d:8848/nacos, http://e/registry)"
    );
    let consul = Consul::from_values([("GDD_CONSUL_ADDR", "a"), ("GDD_CONSUL_TOKEN", "hunter2")]);
    assert_eq!(format!("{:?}", consul.unwrap().tagged("v2")), "Consul(http://a:8500, tagged v2)");
}

#[test]
fn a_wrong_setting_is_named_without_its_password() {
    for address in ["", "a,", "a b", "a:port", "ftp://a", "http://u:hunter2@a", "u:hunter2@a:1"] {
        let nacos = Nacos::from_values([("GDD_NACOS_SERVER_ADDR", address)]).unwrap_err();
        let consul = Consul::from_values([("GDD_CONSUL_ADDR", address)]).unwrap_err();
        let errors = format!("{nacos}\n{consul}");
        assert!(errors.contains("GDD_NACOS_SERVER_ADDR") && errors.contains("GDD_CONSUL_ADDR"));
        assert!(!errors.contains("hunter2"), "{errors}");
    }
    let naming = [("GDD_NACOS_SERVER_ADDR", "a"), ("GDD_NACOS_NAMING", "dubbo")];
    let error = Nacos::from_values(naming).unwrap_err().to_string();
    assert!(error.contains("write `go-doudou` or `spring`"), "{error}");
}

#[test]
fn the_variables_are_known_once_the_program_has_read_them() {
    if ran_with_variables(&[
        ("GDD_NACOS_SERVER_ADDR", "a"),
        ("GDD_NACOS_GROUP", "g"),
        ("GDD_NACOS_PASSWORD_FILE", "Cargo.toml"),
    ]) {
        return;
    }
    let warnings = || unknown_variables().iter().map(ToString::to_string).collect::<Vec<_>>();
    assert!(warnings().iter().any(|warning| warning.contains("use `Nacos::from_env`")));
    Nacos::from_env().unwrap();
    let expected = "GDD_NACOS_GROUP is not a known variable; did you mean GDD_NACOS_GROUP_NAME?";
    assert_eq!(warnings(), [expected]);
}
