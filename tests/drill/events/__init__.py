"""All that can happen to the company."""

from .applications import ApplicationCrashes, ApplicationFlaps, MachineDies
from .backups import Backup, OfflineBackup
from .daemons import DaemonKilled, DaemonPaused, DaemonRestarted, RollingRestart, ServiceDaemonsKilled, VotersLost
from .database import DatabaseDown
from .event import Event
from .network import LinkCut, UdpDropped
from .operations import BrokenRollout, ConflictingRoute, HostReplaced, Rollout, Rotation
from .outages import LongOutage
from .ship import LinkFlaps, ShipIdles, Voyage
from .stock import StockKilled, StockReplaced, StockRestarted, StockUpgraded
from .voters import BlockDamaged, ClockJumps, DiskFills, DisksSlow, LogEndLost

EVENTS: list[type[Event]] = [
    DaemonKilled,
    DaemonPaused,
    DaemonRestarted,
    RollingRestart,
    ServiceDaemonsKilled,
    VotersLost,
    UdpDropped,
    LinkCut,
    MachineDies,
    ApplicationCrashes,
    ApplicationFlaps,
    ConflictingRoute,
    Rollout,
    BrokenRollout,
    HostReplaced,
    Rotation,
    Backup,
    OfflineBackup,
    BlockDamaged,
    LogEndLost,
    DiskFills,
    DisksSlow,
    ClockJumps,
    DatabaseDown,
    StockKilled,
    StockReplaced,
    StockRestarted,
    StockUpgraded,
    Voyage,
    LinkFlaps,
    ShipIdles,
    LongOutage,
]
