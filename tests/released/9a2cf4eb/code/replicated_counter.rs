// A counter that instances of this application share: `replicated_counter NAME ADDRESS [TOKEN_FILE]`. Type a number to add it.

use hivemind_node::{Error, JoinTokenRequest, Node, StateMachine};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

#[derive(Clone)]
struct Counter(i64);

impl StateMachine for Counter {
    const NAME: &str = "counter";
    type Command = i64;
    type Query = ();
    type Output = i64;

    fn apply(&mut self, amount: i64) -> i64 {
        self.0 = self.0.saturating_add(amount);
        self.0
    }

    fn query(&self, (): ()) -> i64 {
        self.0
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.to_be_bytes().into()
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        Some(Counter(i64::from_be_bytes(snapshot.try_into().ok()?)))
    }
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let builder = match &arguments[..] {
        [name, _] => Node::create(name, name),
        [name, _, token] => Node::join(name, name).token_file(token).voter(true),
        _ => {
            return Err(std::io::Error::other(
                "usage: replicated_counter NAME ADDRESS [TOKEN_FILE]",
            )
            .into());
        }
    };
    let node = builder
        .listen(arguments[1].parse()?)
        .state_machine(Counter(0))
        .start()
        .await?;
    node.joined().await?;
    let counter = node.replicated::<Counter>();
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        match (line.trim(), line.trim().parse()) {
            (_, Ok(amount)) => println!("{:?}", counter.propose(&amount).await),
            ("token", _) => println!(
                "{}",
                node.create_token(JoinTokenRequest::for_voters(2))
                    .await?
                    .line()
            ),
            ("voters", _) => println!(
                "{:?} leads {:?}",
                counter.leader().await,
                counter.voters().await
            ),
            _ => println!("{:?}", counter.query(&()).await),
        }
    }
    node.stop().await;
    Ok(())
}
