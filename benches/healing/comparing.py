"""What the comparison of copies costs."""

import time

from filling import MB, fill_megabytes
from harness import three_voters, wait_until
from harness.report import Figures
from writer import Writer

#: Voters compare by themselves soon after a start or a repair. After this many seconds without a comparison, none is due.
CALM = 15


def verify(megabytes: int) -> Figures:
    with three_voters() as cluster:
        voter = cluster.founder
        fill_megabytes(voter, megabytes)
        wait_until("all have caught up", cluster.is_healthy)
        with Writer(voter) as before:
            time.sleep(CALM)
        term = voter.metric("region_term")
        with Writer(voter) as writer:
            start = time.monotonic()
            cluster.verify()
            seconds = time.monotonic() - start
        elections = voter.metric("region_term") - term
        line = f"verifying {voter.metric('region_bytes') / MB:.0f} MB takes {seconds:.1f} s, with {elections:.0f} elections"
        waits = f"the longest write took {writer.longest:.2f} s, and {before.longest:.2f} s before"
        yield f"{line}; {waits}", writer.longest <= 0.3 and elections == 0
