"""A whole Kafka cluster for tests: served on real sockets, or simulated with your program inside."""

from .cluster import Cluster, ClusterError, UnusedFaultWarning
from .security import Credentials
from .simulation import Simulation, SimulationFailed

__all__ = ["Cluster", "ClusterError", "Credentials", "Simulation", "SimulationFailed", "UnusedFaultWarning"]
