// What the package exports; api.d.ts describes it. It is CommonJS, so that Jest loads it without a transform.
const { startCluster } = require("./cluster.js");
const { ClusterError } = require("./server.js");
const { simulate, SimulationFailed } = require("./simulation.js");

module.exports = { startCluster, ClusterError, simulate, SimulationFailed };
