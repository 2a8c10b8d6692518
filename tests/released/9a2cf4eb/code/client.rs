// Uses keys, a lock and a stream over HTTP: `client ENDPOINT...`. It reads the file `credential`.

use hivemind_client::{HttpClient, HttpSettings};

type Error = Box<dyn std::error::Error>;

#[tokio::main]
async fn main() -> Result<(), Error> {
    let endpoints = std::env::args().skip(1).collect();
    let credential = Some(std::fs::read_to_string("credential")?);
    let hive = HttpClient::new(&HttpSettings {
        endpoints,
        credential,
        ca_file: None,
    })?
    .region("global");

    hive.put_json("stock/lamps", &10).await?;
    let stock = hive
        .get_json::<u32>("stock/lamps")
        .await?
        .expect("the key exists");
    hive.transaction()
        .check("stock/lamps", stock.revision)
        .put_json("stock/lamps", &(stock.value - 1))
        .commit()
        .await?;

    let lock = hive.lock("import").await?;
    hive.append(
        "orders",
        "order.1001",
        format!("imported under the token {}", lock.token()),
    )
    .await?;
    hive.transaction()
        .check_lock("import", lock.token())
        .put("imported", "yes")
        .commit()
        .await?;
    lock.release().await?;

    let worker = hive.consume_until("orders", "shipping", tokio::signal::ctrl_c(), async |job| {
        println!("{} {:?}", job.record.subject, job.record.body);
        Ok::<(), Error>(())
    });
    worker.await?;
    Ok(())
}
