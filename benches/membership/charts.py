"""Draws the charts about membership in docs/benchmarks.md from its tables."""

import json
import re
from pathlib import Path

PAGE = Path(__file__).parents[2] / "docs/benchmarks.md"
BESIDE_SERF = {
    "join": "join known to all",
    "event": "event known to all",
    "crash": "crash known to all",
    "CPU": "idle host: CPU",
    "resident": "idle host: resident",
    "proportional": "idle host: proportional",
    "bytes": "idle: IP bytes",
}


def row(start: str) -> list[float]:
    """The first number in each cell of a row."""
    line = next(line for line in PAGE.read_text().splitlines() if line.startswith(f"| {start}"))
    return [float(number.replace(",", "")) for number in re.findall(r"\| ([\d,.]+)", line)]


def draw(title: str, unit: str, bars: dict[str, float]) -> None:
    axes = f'    x-axis {json.dumps(list(bars))}\n    y-axis "{unit}" 0 --> {max(bars.values()) * 1.1:.3g}\n'
    chart = f'title "{title}"\n{axes}    bar {[round(value, 2) for value in bars.values()]}\n'
    PAGE.write_text(re.sub(f'title "{title}"\n[^`]*', chart, PAGE.read_text()))


draw("Beside Serf; less is better", "times Serf", {label: row(start)[0] / row(start)[1] for label, start in BESIDE_SERF.items()})
sizes = [f"{size:,.0f}" for size in row("idle nodes")]
draw("What an idle host sends, by the number of nodes", "bytes a second", dict(zip(sizes, row("a host: bytes"), strict=True)))
