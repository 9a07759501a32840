//! Resolves host names on this machine, with an error that says which name failed and what to do.

use std::{io, net::SocketAddr};

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use tokio::net::{TcpStream, lookup_host};

/// Says that a name is unknown here. Other programs may know it, if this one is static (see `src/static_names.c`).
pub fn describe_unresolved(name: &str) -> String {
    if cfg!(target_feature = "crt-static") {
        format!(
            "this static binary cannot resolve {name}: it asks only /etc/hosts and DNS. Add the name there, or use its IP address"
        )
    } else {
        format!("this machine cannot resolve {name}")
    }
}

/// Connects to `HOST:PORT`.
pub async fn connect(address: &str) -> io::Result<TcpStream> {
    TcpStream::connect(resolve(address).await?.as_slice()).await
}

async fn resolve(address: &str) -> io::Result<Vec<SocketAddr>> {
    match (lookup_host(address).await, address.rsplit_once(':')) {
        (Ok(found), _) => Ok(found.collect()),
        (Err(error), Some((name, _))) if error.kind() != io::ErrorKind::InvalidInput => Err(
            io::Error::other(format!("{} ({error})", describe_unresolved(name))),
        ),
        (Err(error), _) => Err(error),
    }
}

/// The same for HTTP clients.
pub(crate) struct HttpResolver;

impl Resolve for HttpResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let found = resolve(&format!("{}:0", name.as_str())).await?;
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_error_has_the_name_that_is_unknown() {
        // DNS allows no such label, so no server is asked.
        let name = "x".repeat(64) + ".invalid";
        let said = format!("cannot resolve {name}");
        let error = connect(&format!("{name}:1")).await.unwrap_err();
        assert!(error.to_string().contains(&said), "{error}");
        let client = crate::http::HttpSettings::default().client().unwrap();
        let error = client
            .get(format!("http://{name}/"))
            .send()
            .await
            .unwrap_err();
        assert!(format!("{error:?}").contains(&said), "{error:?}");
        let error = connect("localhost:port").await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::InvalidInput);
    }
}
