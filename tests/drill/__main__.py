"""Runs a small company with real daemons, lets faults and changes happen, and judges what its users have seen."""

import argparse
import math
import shlex
import sys
import time
from functools import partial
from pathlib import Path

from harness import PROGRAMS

from .bank import branch
from .company import Company
from .complete import complete
from .judges import JUDGES
from .layout import COMPANY
from .plan import FIXED, Round, certificate_lifetime, draw, format_round, fresh_seed, parse_duration, parse_round
from .results import conclude, load, result_of, sum_up, unfinished
from .stock.host import PROGRAM
from .trial import Trial
from .users import summary

COMMAND = "tests/drill/run"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        COMMAND, description=__doc__, epilog=f"For the three machines of the README: {COMMAND} --readme --help"
    )
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--seed", type=int, default=fresh_seed(), help="draws the events; default: a fresh one")
    source.add_argument("--fixed", action="store_true", help="the two minutes that CI runs")
    source.add_argument("--rounds", nargs="+", type=partial(parse_round, COMPANY), help="such as udp-dropped:all:20+daemon-killed:dns1:8")
    source.add_argument("--complete", type=int, metavar="SEEDS", help="fresh seeds of ten minutes; with --upgrade-from, also an hour")
    source.add_argument("--sum", nargs="+", type=Path, metavar="FOLDER", help="only sums up the runs whose logs are in or below these")
    parser.add_argument("--upgrade-from", type=Path, metavar="FOLDER", help="begins with the last release, whose programs are there")
    parser.add_argument("--jobs", type=int, default=4, help="the runs of --complete at one time; default: %(default)s")
    parser.add_argument("--duration", type=parse_duration, default="2m", help="after it, a seed begins no further round; default: 2m")
    parser.add_argument("--logs", type=Path, default="target/drill", help="the folder for the logs of all programs; default: %(default)s")
    options = parser.parse_args()
    if options.sum:
        for folder in options.sum:
            if not load([folder]):
                parser.error(f"{folder} has no result; name the folder that a run had as --logs")
        return options
    if options.jobs < 1 or (options.complete is not None and options.complete < 1):
        parser.error("--complete and --jobs must be at least 1")
    if options.upgrade_from and options.fixed:
        parser.error("--fixed has no upgrade; use --upgrade-from with a seed or with --rounds")
    if options.upgrade_from and not (options.upgrade_from / "hivemind-node").exists():
        parser.error(f"{options.upgrade_from} has no hivemind-node; benches/build-released builds a release")
    if not (PROGRAMS / "hivemind-node").exists():
        parser.error(f"{PROGRAMS} has no hivemind-node; run `cargo build`, or name another folder in HIVEMIND_PROGRAMS")
    if not PROGRAM.exists():
        parser.error(f"{PROGRAM} is missing; run `cargo build --example stock_ledger`")
    try:
        options.logs.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        parser.error(f"cannot create {options.logs}: {error.strerror}; name another folder with --logs")
    return options


def drill(
    plan: list[Round], selection: str, logs: Path, release: Path | None = None, seconds: float = math.inf, with_spare_outage: bool = False
) -> int:
    """`selection` has the options that give this plan. Returns the exit status."""
    if release:
        selection += f" --upgrade-from {shlex.quote(str(release))}"
    unfinished(selection).save(logs)
    command = f"HIVEMIND_PROGRAMS={shlex.quote(str(PROGRAMS))} {COMMAND} {selection}"
    print(command, "rounds: " + " ".join(map(format_round, plan)), sep="\n", flush=True)
    with Company(COMPANY, release, certificate_lifetime(COMPANY, plan)) as company:
        company.callback(company.save_logs, logs)
        print(f"{len(company.machines)} daemons run; 0 s is {time.strftime('%H:%M:%S', time.gmtime())} UTC in their logs")
        trial = Trial(company, show=partial(print, flush=True))
        trial.pager.connect()
        if with_spare_outage:
            trial.pager.break_spare_service()
        trial.run(plan, seconds)
        trial.close_bank()
        trial.close_warehouse()
        company.crew.close()
        trial.wait_for_problems_to_end()
        trial.wait_for_reports()
        assert company.authority
        print(company.authority.summary())
    print(summary(trial.record.requests))
    print(branch.summary(trial.record.ledger.tasks))
    print(trial.record.stock.summary())
    print(trial.record.logbook.summary())
    result_of(selection, trial.record).save(logs)
    return conclude(trial.record, JUDGES, logs, command)


def main() -> int:
    options = parse_options()
    if options.sum:
        return sum_up(load(options.sum))
    if options.complete is not None:
        return complete(options.complete, options.jobs, options.upgrade_from, options.logs)
    if options.fixed:
        # CI has no time for a round of over a minute.
        return drill([parse_round(COMPANY, text) for text in FIXED], "--fixed", options.logs, with_spare_outage=True)
    if options.rounds:
        return drill(options.rounds, "--rounds " + " ".join(map(format_round, options.rounds)), options.logs, options.upgrade_from)
    # Many rounds end sooner than the plan estimates.
    plan = draw(COMPANY, options.seed, 2 * options.duration)
    return drill(plan, f"--seed {options.seed} --duration {options.duration}s", options.logs, options.upgrade_from, options.duration)


sys.exit(main())
