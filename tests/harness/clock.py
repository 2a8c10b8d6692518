"""A wrong wall clock for a daemon. It needs libfaketime, which has no effect on a static program."""

from pathlib import Path


class Clock:
    """It starts with the right time. The monotonic clock always stays right."""

    def __init__(self, file: Path) -> None:
        self._file = file
        #: A process with these variables follows this clock within two seconds.
        self.environment = {
            "LD_PRELOAD": "/usr/$LIB/faketime/libfaketimeMT.so.1",
            "FAKETIME_TIMESTAMP_FILE": str(file),
            "FAKETIME_CACHE_DURATION": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }
        self.set(days_ahead=0)

    def set(self, days_ahead: int) -> None:
        # The library must never read a file that is half written.
        draft = self._file.with_suffix(".new")
        draft.write_text(f"{days_ahead:+}d\n")
        draft.replace(self._file)
