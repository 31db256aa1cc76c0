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

#[test]
fn a_wrong_setting_says_what_is_accepted() {
    const TLS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/fixtures/tls");
    let certificate = format!("{TLS}/client.cert.pem");
    let key = format!("{TLS}/client.key.pem");
    let key_text = std::fs::read_to_string(&key).unwrap();
    for (setting, value, expected) in [
        ("METADATA", "version", "pairs like `version=v2"),
        ("METADATA", "a=hunter2,a=2", "`a=…`, but must be pairs with different keys"),
        ("METADATA", "a=1, rootPath=/hunter2", "`rootPath=…`, but must be pairs without doudou's"),
        ("METADATA", "Weight=1", "without doudou's own keys"),
        ("METADATA", "doudouCallee=1", "without doudou's own keys"),
        ("CA_CERT", "missing.pem", "_CA_CERT is `missing.pem`, but must be a file that this"),
        ("CA_CERT", &key, "must be a PEM file with a certificate"),
        ("CA_CERT", &certificate, "a URL with https, because a certificate is set"),
        ("CLIENT_CERT", &certificate, "_CLIENT_KEY is ``, but must be the file"),
        ("CLIENT_KEY", &key, "_CLIENT_CERT is ``, but must be the file"),
        ("CLIENT_KEY", &key_text, "`…`, but must be the name of a PEM file"),
    ] {
        let nacos = [("GDD_NACOS_SERVER_ADDR", "a"), (&format!("GDD_NACOS_{setting}"), value)];
        let consul = [("GDD_CONSUL_ADDR", "a"), (&format!("GDD_CONSUL_{setting}"), value)];
        for error in [Nacos::from_values(nacos).err(), Consul::from_values(consul).err()] {
            let error = error.unwrap().to_string();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
        }
    }

    let nacos = |name, value| Nacos::from_values([("GDD_NACOS_SERVER_ADDR", "a"), (name, value)]);
    let consul = |name, value| Consul::from_values([("GDD_CONSUL_ADDR", "a"), (name, value)]);
    for (error, expected) in [
        (nacos("GDD_NACOS_SERVER_ADDR", "u:hunter2,x@a").err(), "set GDD_NACOS_USERNAME"),
        (nacos("GDD_NACOS_SERVER_ADDR", "a:8848,").err(), "an address is empty"),
        (nacos("GDD_NACOS_SERVER_ADDR", "a:99999").err(), "invalid port number"),
        (nacos("GDD_NACOS_POLL_INTERVAL", "10ms").err(), "from `1s` to `1m`"),
        (consul("GDD_CONSUL_ADDR", "http://u:hunter2@a").err(), "set GDD_CONSUL_TOKEN"),
        (consul("GDD_CONSUL_METADATA", "app.version=1").err(), "pairs that Consul takes"),
    ] {
        let error = error.unwrap().to_string();
        assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
    }
}
