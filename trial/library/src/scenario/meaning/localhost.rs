//! Checks `localhost`: the ports of other nodes that a program finds on its own machine.

use std::collections::BTreeMap;

use super::{Checker, Problem};
use crate::scenario::text::JsonLocation;

pub fn check(it: &mut Checker<'_>, ports: Option<&BTreeMap<String, String>>, at: JsonLocation<'_>) {
    let (scenario, Some(ports)) = (it.scenario, ports) else { return };
    let hosts: Vec<String> =
        scenario.clients().iter().flat_map(|client| scenario.host_names(client)).collect();
    let is_port = |text: &str| text.parse::<u16>().is_ok_and(|it| it > 0);
    for (port, target) in ports {
        let at = at.key("localhost").key(port);
        match target.split_once(':').filter(|it| is_port(it.1) && is_port(port)) {
            None => it.report_at(
                at,
                format!("port `{port}` cannot lead to `{target}`"),
                r#"expected "5432": "db:5432""#,
            ),
            Some((host, _)) if !hosts.iter().any(|it| it == host) => {
                let help = it.suggest(host, hosts.iter().map(String::as_str));
                let label = "expected a program, a stub or a registry. Brokers have `topology.listeners`";
                it.report(
                    Problem::new(format!("there is no host `{host}`"), at.bytes(), label).with_help(help),
                );
            }
            Some(_) => {}
        }
    }
}
