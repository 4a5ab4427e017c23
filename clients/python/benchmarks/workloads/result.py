"""The output format, which tools/experiment reads as WorkloadResult."""

import statistics
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Metric:
    name: str
    unit: str
    value: float
    headline: bool
    """A throughput of Sand Store, which the report plots and compares between profiles."""


@dataclass
class Result:
    parameters: str = ""
    metrics: list[Metric] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    skipped: str = ""

    def add(self, name: str, unit: str, rounds: list[float], *, headline: bool = False) -> None:
        """Adds the median of the rounds."""
        self.metrics.append(Metric(name, unit, round(statistics.median(rounds), 4), headline))

    def add_ratio(self, name: str, rounds: list[float], baseline: list[float]) -> None:
        self.add(name, "ratio", [a / b for a, b in zip(rounds, baseline, strict=True)])

    def add_throughput(self, name: str, unit: str, store: list[float], local: list[float]) -> None:
        self.add(name, unit, store, headline=True)
        self.add(f"{name} (local)", unit, local)
        self.add_ratio(f"{name} / local", store, local)
