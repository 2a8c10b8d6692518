"""Follows pages of the manual as their reader does: types each command on its machine, and compares what it prints."""

import itertools
import os
import re
import shlex
import time
from collections.abc import Callable, Sequence

from harness import Namespace, Sandbox, waiting
from harness.manual import Command, Event, File, Heading, Step, names_in, steps_in_session, steps_of
from systemd_machine import TIMEOUT, Machine

DRAFT = "DRAFT" in os.environ
#: How many seconds a draft waits for the shown output.
DRAFT_TIMEOUT = 5
#: On a busy machine, `init`, `join` and `restore` stop waiting for the daemon, and say so.
NOT_READY = "the daemon is not ready yet; `hivemind doctor` says why\n"
#: The machine to which a command copies files.
SCP_TARGET = re.compile(r"\bscp [^;\n]* (\w+):")


class Reader(Sandbox):
    """A machine boots at its first use. `installed` gives each one the Debian package. `varying` adds to `manual.VARYING`."""

    def __init__(self, *pages: str, installed: bool = True, varying: Sequence[str] = ()) -> None:
        super().__init__()
        self.machines: dict[str, Machine] = {}
        #: What to do for a line `# Sentence.` of a page.
        self.events: dict[str, Callable[[], object]] = {}
        self._steps = [step for page in pages for step in steps_of(page)]
        self._installed = installed
        self._varying = varying
        self._printed = ""
        self._real_ids: dict[str, str] = {}
        self._differences = 0
        self._numbers = itertools.count(101)
        self._switch = Namespace("192.0.2.254")
        self._switch.sh("ip link add switch address 02:00:00:00:00:01 up type bridge", "ip address add 192.0.2.254/24 dev switch")
        #: Each machine has this folder at /run/shared.
        self.shared = self.folder / "shared"
        self.shared.mkdir()
        (self.shared / "hosts").write_text("127.0.0.1 localhost\n")
        self.push(self._check_the_end)

    def boot(self, name: str, network: Namespace | None = None, installed: bool | None = None) -> Machine:
        """Starts a new machine, also in place of a lost one."""
        machine = Machine(self, name, network or self.plug_in(name), self._installed if installed is None else installed)
        self.machines[name] = machine
        with (self.shared / "hosts").open("a") as hosts:
            print(machine.network.address, name, f"{name}.example.org", file=hosts)

        def print_logs(_kind: object, error: BaseException | None, _traceback: object) -> None:
            if error and machine.is_running():
                print(f"== {name}\n{machine.last_logs()}")

        self.push(print_logs)
        return machine

    def cluster(self, *voters: str, hosts: Sequence[str] = (), roles: str = "host,observer", init_options: str = "") -> None:
        """Creates the cluster with which a page begins. The first voter has the files `admin-credential` and `recovery-key`."""
        first, *others = voters
        self.sh(first, f"hivemind init --roles {roles} {init_options} > secrets")
        self.sh(first, "(umask 77; sed -n 1p secrets > admin-credential; sed -n 2p secrets > recovery-key; rm secrets)")
        self.wait_for_daemon(first)
        for name in others:
            self.join(name, first, f"--voter --roles {roles}")
        for name in hosts:
            self.join(name, first)
        if len(voters) >= 3:
            self.wait(first, f"hivemind voters --can-stop {first}")

    def join(self, name: str, voter: str, options: str = "") -> None:
        """Adds a member. Its token gets the same options."""
        self.sh(voter, f"hivemind token create {options} > /run/shared/token")
        self.sh(name, f"hivemind join {options} --token-file /run/shared/token")
        self.wait_for_daemon(name)

    def wait_for_daemon(self, name: str) -> None:
        """Waits until the daemon is a member, and knows a leader if it votes."""
        self.wait(name, """hivemind status --json | jq -e '.phase == "member" and (.leader or .voting_status != "voter")'""")

    def sh(self, name: str, script: str) -> str:
        """Types commands that no page shows. They must succeed."""
        output, status = self._machine_for(name, script).type(script)
        assert status == 0, f"{name}$ {script}\n{output}\n-- has the status {status}"
        return output

    def wait(self, name: str, script: str, expected: str = "") -> None:
        """Repeats commands that no page shows, until they succeed and print a text."""

        def attempt() -> bool:
            output = self.sh(name, script)
            assert expected in output, f"{name}$ {script}\n{output}\n-- lacks `{expected}`"
            return True

        waiting.until(attempt, TIMEOUT)

    def follow(self, until: str | None = None) -> None:
        """Follows the pages to their end. With `until`, stops before that heading, or before a command that contains this text."""
        while self._steps:
            match self._steps[0]:
                case Heading(title) if title == until:
                    return
                case Command(_, line) if until and until in line:
                    return
            self._take(self._steps.pop(0))
        assert until is None, f"the rest of the pages lacks `{until}`"

    def skip(self, until: str | None = None) -> None:
        """Skips to a heading, or to the end. Only for sections that another test, or `./test long`, follows."""
        end = self._steps.index(Heading(until)) if until else len(self._steps)
        del self._steps[:end]

    def type(self, session: str) -> None:
        """Follows a text in the format of a `console` block."""
        for step in steps_in_session(session):
            self._take(step)

    def _take(self, step: Step) -> None:
        match step:
            case Event(sentence) if sentence in self.events:
                self.events[sentence]()
            case Event(sentence):
                lost = re.fullmatch(r"(.+) (?:is|are) lost\.", sentence)
                assert lost, f"add `{sentence}` to the events of the reader"
                for name in names_in(lost[1]):
                    self.machines[name].cut_power()
            case File(name, path, text):
                self.sh(name, f"printf %s {shlex.quote(self._paste(text))} > {path}")
            case Command():
                self._run(step)

    def _run(self, command: Command) -> None:
        machine = self._machine_for(command.machine, command.line)
        line = self._paste(command.line)
        if "acme enable" in line:
            assert machine.type("declare -F hivemind")[1] == 0, "this would use the default CA; create a `PublicCa` first"
        patience = DRAFT_TIMEOUT if DRAFT else TIMEOUT
        end = time.monotonic() + patience
        output = ""

        def has_seen_enough(so_far: str) -> bool:
            return command.match(so_far, self._varying) is not None or time.monotonic() > end

        def attempt() -> bool:
            nonlocal output
            output, status = machine.type(line, has_seen_enough if command.is_interrupted else None)
            if NOT_READY in output:
                output = output.replace(NOT_READY, "")
                self.wait_for_daemon(command.machine)
            return command.check(output, status, self._varying)

        print(f"{command.machine}$ {command.line}", flush=True)
        try:
            if command.only_reads:
                waiting.until(attempt, patience)
            else:
                attempt()
        except (AssertionError, TimeoutError):
            if not DRAFT:
                raise
            self._differences += 1
            print("-- DIFFERS:")
        if output:
            print(output.rstrip(), flush=True)
        self._printed += f"\n{output}"
        self._real_ids |= command.match(output, self._varying) or {}

    def _paste(self, text: str) -> str:
        """Replaces the ids and the shortened secrets of the page with those that the terminal has shown."""

        def complete(shortened: re.Match[str]) -> str:
            words: list[str] = re.findall(rf"(?<![\w-]){shortened[1]}[\w+/=-]+", self._printed)
            assert words, f"no command has printed `{shortened[0]}`"
            return words[-1]

        text = re.sub(r"[\w.]+", lambda word: self._real_ids.get(word[0], word[0]), text)
        return re.sub(r"(\w[\w:-]*)…", complete, text)

    def _machine_for(self, name: str, script: str) -> Machine:
        """Returns the machine that runs a script. Also boots those to which the script copies files."""
        machine = self._machine(name)
        for target in SCP_TARGET.findall(script):
            self._machine(target)
        return machine

    def _machine(self, name: str) -> Machine:
        return self.machines.get(name) or self.boot(name)

    def plug_in(self, name: str) -> Namespace:
        """`eu1` gets 192.0.2.1, and `web1` gets 192.0.2.11. Other names count up from 192.0.2.101."""
        if known := re.fullmatch(r"(eu|web)(\d)", name):
            number = int(known[2]) + {"eu": 0, "web": 10}[known[1]]
        else:
            number = next(self._numbers)
        network = Namespace(f"192.0.2.{number}")
        # The others remember the hardware address of a lost machine, so its replacement gets the same one.
        self._switch.sh(f"ip link add master switch up type veth peer name eth0 address 02:00:00:00:01:{number:02x} netns {network.path}")
        network.sh(f"ip address add {network.address}/24 dev eth0", "ip link set eth0 up", "ip route add default via 192.0.2.254")
        return network

    def _check_the_end(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        if error is None:
            left = [step for step in self._steps if not isinstance(step, Heading)]
            assert not left, f"the test ends before {left[0]}"
            assert self._differences == 0, "the pages show other output"
