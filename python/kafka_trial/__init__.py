"""A whole Kafka cluster for tests: served on real sockets, or simulated with your program inside."""

from .cluster import Cluster, ClusterError, UnusedFaultWarning
from .simulation import Simulation, SimulationFailed

__all__ = ["Cluster", "ClusterError", "Simulation", "SimulationFailed", "UnusedFaultWarning"]
