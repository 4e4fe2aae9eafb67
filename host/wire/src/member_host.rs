//! The addresses of group members, as descriptions of a group report them.

use std::net::IpAddr;

use trial_model::protocol::Request;

/// Puts the client's address into a request that makes it a member of a group. Descriptions of the group report it.
pub fn note_member_host(request: &mut Request, address: IpAddr) {
    let host = match request {
        Request::JoinGroup(request) => &mut request.host,
        Request::ConsumerGroupHeartbeat(request) => &mut request.host,
        Request::ShareGroupHeartbeat(request) => &mut request.host,
        _ => return,
    };
    host.0 = Some(java_name(address).into());
}

/// An address as Java writes it (`InetAddress.toString`), which clients show to their users: `/127.0.0.1`.
fn java_name(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => format!("/{address}"),
        // Java does not shorten runs of zeros.
        IpAddr::V6(address) => {
            let groups = address.segments().map(|group| format!("{group:x}"));
            format!("/{}", groups.join(":"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_written_as_java_writes_them() -> Result<(), Box<dyn std::error::Error>> {
        for (address, name) in [
            ("127.0.0.1", "/127.0.0.1"),
            ("::ffff:10.0.0.7", "/10.0.0.7"),
            ("::1", "/0:0:0:0:0:0:0:1"),
            ("2001:db8::a0", "/2001:db8:0:0:0:0:0:a0"),
        ] {
            assert_eq!(java_name(address.parse()?), name);
        }
        Ok(())
    }
}
