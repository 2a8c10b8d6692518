"""Types the commands of the guide into a shell on each machine, and expects what the guide prints. It needs `run --isolated`."""

import os
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from harness import PROGRAMS, Router, Sandbox, until, wait_until

GUIDE = Path("docs/guides/operating-a-program.md")
#: `from-source` names the folder of a program that it has built outside the checkout.
EXAMPLES = Path(os.environ.get("HIVEMIND_EXAMPLES", PROGRAMS / "examples"))
#: These change nothing, so a reader repeats them until the cluster has caught up. All others get one attempt.
READS = re.compile(r"stock_ledger (list|version)|hivemind (problems|region show|kv show)")
PROMPT = "\0"

#: Gives a machine its own default paths. The folders of all machines are side by side.
BOOT = """
mkdir etc lib run && grep ^root: /etc/passwd > etc/passwd && grep ^root: /etc/group > etc/group || exit
mount --bind run /run && mount --bind lib /var/lib && mount --bind etc /etc && hostname "${PWD##*/}" || exit
scp() { local target=../${!#}; mkdir -p "${target%:}" && cp -p "${@:2:$#-2}" "${target%:}"; }
"""

#: The cluster with which the guide begins.
DAEMONS = """
eu1$ (umask 77; hivemind init > secrets && sed -n 1p secrets > admin-credential && sed -n 2p secrets > recovery-key)
…
eu1$ hivemind-node &>> log &
eu1$ until hivemind token create --voter --uses 2 > token; do sleep 0.2; done; scp -q token eu2:; scp -q token eu3:
…
eu2$ hivemind join --voter --token-file token && { hivemind-node &>> log & }
…
eu3$ hivemind join --voter --token-file token && { hivemind-node &>> log & }
…
eu1$ until hivemind voters --can-stop eu1; do sleep 0.5; done
…
"""


@dataclass(frozen=True)
class Command:
    machine: str
    line: str
    output: str

    def check(self, output: str, status: int) -> bool:
        # The widths of columns vary.
        parts = [re.escape(" ".join(part.split())) for part in self.output.split("…")]
        assert re.fullmatch(".*".join(parts), " ".join(output.split())), f"{self.machine}$ {self.line}\n{output}"
        must_fail = self.output.startswith("error:")
        assert (status != 0) == must_fail, f"{self.machine}$ {self.line}\nhas the status {status}:\n{output}"
        return True


@dataclass(frozen=True)
class Loss:
    machine: str


def steps_of(session: str) -> Iterator[Command | Loss]:
    for text in re.split(r"\n(?=\w+\$ |# )", session.strip()):
        if lost := re.fullmatch(r"# (.+) (?:is|are) lost\.", text):
            yield from map(Loss, re.split(", | and ", lost[1]))
        else:
            machine, _, rest = text.partition("$ ")
            line, _, output = rest.partition("\n")
            yield Command(machine, line, output)


class Shell:
    def __init__(self, sandbox: Sandbox, router: Router, name: str) -> None:
        folder = sandbox.folder / name
        folder.mkdir(exist_ok=True)
        # The sandbox prints it after a failure.
        (folder / "log").symlink_to(sandbox.folder / f"{name}-program.log")
        environment = os.environ | {"PATH": f"{EXAMPLES}:{PROGRAMS}:{os.environ['PATH']}", "HOME": str(folder)}
        with router.add_machine().entered():
            self.program = sandbox.spawn(name, "unshare", "--mount", "--uts", "bash", cwd=folder, env=environment, stdin=subprocess.PIPE)
        assert self._type(BOOT) == ("", 0)

    def run(self, command: Command) -> None:
        def attempt() -> bool:
            output, status = self._type(command.line)
            print(f"{command.machine}$ {command.line}\n{output}", end="", flush=True)
            return command.check(output, status)

        if READS.match(command.line):
            until(attempt)
        else:
            attempt()

    def _type(self, line: str) -> tuple[str, int]:
        """Returns the output and the exit status."""
        log = self.program.log
        known = len(log.read_text())
        keyboard = self.program.process.stdin
        assert keyboard
        keyboard.write(f"{{ {line}\n}} < /dev/null; printf '\\0%d\\0' $?\n".encode())
        keyboard.flush()
        wait_until(f"`{line}` has ended", lambda: log.read_text()[known:].count(PROMPT) == 2)
        output, status, _ = log.read_text()[known:].split(PROMPT)
        return output, int(status)


def test_the_ledger_goes_through_a_second_version_lost_hosts_and_a_restore() -> None:
    sessions = re.findall(r"^```console\n(.*?)^```", GUIDE.read_text(), re.DOTALL | re.MULTILINE)
    assert sessions
    router = Router("192.0.2")
    shells: dict[str, Shell] = {}
    with Sandbox() as sandbox:
        for step in steps_of("".join([DAEMONS, *sessions])):
            if isinstance(step, Loss):
                shells[step.machine].program.kill()
                continue
            if step.machine not in shells:
                shells[step.machine] = Shell(sandbox, router, step.machine)
            shells[step.machine].run(step)
