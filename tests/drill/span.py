"""A period of a trial, in seconds since its start."""

import math
from dataclasses import dataclass


@dataclass
class Span:
    start: float
    end: float = math.inf

    def overlaps(self, other: "Span") -> bool:
        return self.start <= other.end and other.start <= self.end
