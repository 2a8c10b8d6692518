//! Headless Chromium with one tab, controlled over its DevTools protocol.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::path::Path;
use std::process::{ChildStdout, Command, Stdio};

use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::{TimedChild as _, TimedReader};
use hivemind_test_support::wait::TIMEOUT;
use serde_json::{Value, json};

/// Chromium reads requests from the file 3, and writes to the file 4. Its sandbox needs privileges
/// that a test may not have.
const START: &str = r#"exec timeout "$LIMIT" chromium --headless --no-sandbox --disable-gpu --no-proxy-server --disable-background-networking \
    --user-data-dir="$HOME/profile" --remote-debugging-pipe about:blank 3<&0 4>&1 </dev/null >&2"#;

pub(crate) struct Browser {
    process: Process,
    messages: BufReader<TimedReader<ChildStdout>>,
    /// The session of the tab.
    session: Option<Value>,
}

impl Browser {
    /// `shell` is a command for `sh`, and `home` the directory for all files of the browser.
    pub(crate) fn start(mut shell: Command, home: &Path) -> Self {
        shell
            .args(["-c", START])
            .env("HOME", home)
            .env("LIMIT", (2 * TIMEOUT).as_secs().to_string());
        let mut process = Process::with_log(
            shell.stdin(Stdio::piped()).stdout(Stdio::piped()),
            home.join("browser.log"),
        );
        let messages = BufReader::new(process.timed_stdout());
        let mut browser = Browser {
            process,
            messages,
            session: None,
        };
        let tab =
            browser.call("Target.createTarget", &json!({"url": "about:blank"}))["targetId"].take();
        browser.session = Some(
            browser.call(
                "Target.attachToTarget",
                &json!({"targetId": tab, "flatten": true}),
            )["sessionId"]
                .take(),
        );
        browser.call("Page.enable", &json!({}));
        browser.call("Page.setLifecycleEventsEnabled", &json!({"enabled": true}));
        browser
    }

    /// Loads a page, waits until it needs nothing more from the network, and returns its text.
    pub(crate) fn load(&mut self, url: &str) -> String {
        let loader = self.call("Page.navigate", &json!({"url": url}))["loaderId"].take();
        self.wait_for(|event| {
            event["params"]["loaderId"] == loader && event["params"]["name"] == "networkIdle"
        });
        let text = self.call(
            "Runtime.evaluate",
            &json!({"expression": "document.body.innerText"}),
        );
        text["result"]["value"]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    }

    fn call(&mut self, method: &str, parameters: &Value) -> Value {
        let mut request = json!({"id": 1, "method": method, "params": parameters});
        request.as_object_mut().unwrap().extend(
            self.session
                .clone()
                .map(|session| ("sessionId".to_owned(), session)),
        );
        write!(self.process.stdin.as_mut().unwrap(), "{request}\0").unwrap();
        let mut response = self.wait_for(|message| message["id"] == 1);
        assert!(response["error"].is_null(), "{method}: {response}");
        response["result"].take()
    }

    fn wait_for(&mut self, is_wanted: impl Fn(&Value) -> bool) -> Value {
        let mut messages = self
            .messages
            .by_ref()
            .split(0)
            .map(|bytes| serde_json::from_slice(&bytes.unwrap()).unwrap());
        messages.find(is_wanted).unwrap_or_else(|| {
            panic!(
                "Chromium has ended; ./test full installs it\n{}",
                self.process.unread_log()
            )
        })
    }

    /// Chromium ends when its input does.
    pub(crate) fn close(mut self) {
        drop(self.process.stdin.take());
        self.process.wait();
    }
}
