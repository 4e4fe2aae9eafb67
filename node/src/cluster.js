// Starts a cluster, and gives it a method for each command of `trial serve`.
/** @import { Cluster, Fault } from "./api.js" */
const { changes, checkOptions, pairs, pathOf } = require("./program.js");
const { clientConfig, kafkajsConfig } = require("./security.js");
const { Server } = require("./server.js");

/** @type {typeof import("./api.js").startCluster} */
async function startCluster(options = {}) {
  checkOptions(options, ["scenario", "topics", "brokers", "config", "secure", "schemaRegistry", "set", "args"]);
  const { scenario, topics = [], brokers, secure } = options;
  const server = new Server([
    ...(options.schemaRegistry ? ["--schema-registry"] : []),
    ...(secure ? [secure === true ? "--secure" : `--secure=${secure}`] : []),
    ...pairs(options.config).map((it) => `--config=${it}`),
    ...changes({ ...(brokers === undefined ? {} : { "topology.brokers": brokers }), ...options.set }),
    ...(options.args ?? []),
    ...(scenario ? ["--", pathOf(scenario)] : []),
  ]);
  try {
    const cluster = clusterOf(server, await server.ready());
    if (typeof topics === "string" || Array.isArray(topics)) {
      for (const name of [topics].flat()) await cluster.createTopic(name);
    } else {
      for (const [name, partitions] of Object.entries(topics)) await cluster.createTopic(name, { partitions });
    }
    return cluster;
  } catch (error) {
    await server.close();
    throw error;
  }
}

/** @type {(server: InstanceType<typeof Server>, ready: import("./server.js").Ready) => Cluster} */
function clusterOf(server, ready) {
  /** @param {string[]} words */
  const say = async (...words) => void (await server.do(line(words)));
  /** @param {string[]} words */
  const list = async (...words) => (await server.do(line(words))).split("\n").filter(Boolean);
  /** @type {(command: string, nodes: string[]) => Promise<string[]>} */
  const each = async (command, nodes) => {
    const names = nodes.length ? await list("who", ...nodes) : [];
    await say(command, ...names);
    return names;
  };
  return {
    bootstrap: ready.bootstrap,
    brokers: ready.bootstrap.split(","),
    schemaRegistry: ready.schema_registry,
    securityFolder: ready.security?.users.length ? ready.security.folder : undefined,
    notes: server.notes,
    clientConfig: (user) => clientConfig(ready, user),
    kafkajsConfig: (user) => kafkajsConfig(ready, user),
    createTopic: async (name, settings = {}) => {
      if (typeof settings !== "object") throw new TypeError("expected settings, such as { partitions: 3 }");
      await say("topic", name, ...pairs(settings));
    },
    topics: () => list("topics"),
    who: (...roles) => list("who", ...roles),
    crash: (...nodes) => each("crash", nodes),
    shutdown: (...nodes) => each("shutdown", nodes),
    restart: (...nodes) => say("restart", ...nodes),
    pause: (...nodes) => each("pause", nodes),
    resume: (...nodes) => say("resume", ...nodes),
    cut: (one, other) => (other === undefined ? say("cut", one) : say("cut", one, other)),
    cutOneWay: (from, to) => say("cut", from, ">", to),
    delay: (one, other, ms) => say("delay", one, other, time(ms)),
    reset: (one, other) => say("reset", one, other),
    slowDisk: (node, ms) => say("slow_disk", node, time(ms)),
    next: async (api, fault) => void (await server.do(next(api, fault))),
    pending: () => server.do("pending"),
    clear: () => say("clear"),
    heal: () => say("heal"),
    settle: () => say("settle"),
    status: () => server.do("status"),
    do: (text) => server.do(text),
    close: () => server.close(),
    [Symbol.asyncDispose]: () => server.close(),
  };
}

/** @type {(api: string, fault: Fault) => string} */
function next(api, fault) {
  checkOptions(fault, ["error", "close", "delayMs", "after", "times", "topic", "partition", "group", "client", "broker"]);
  const { error, close, delayMs, after, times = 1, broker, ...only } = fault;
  const effects = [error, close && "close", delayMs && time(delayMs), after && "after"].flatMap((it) => it || []);
  const chosen = pairs(only).map((it) => `${it.replace("=", '="')}"`);
  return [line(["next", `${times}`, api, ...effects, ...pairs({ broker })]), ...chosen].join(" ");
}

/** @param {string[]} words */
function line(words) {
  for (const word of words) {
    if (!/^\S+$/.test(word ?? "")) throw new TypeError(`expected one word: ${JSON.stringify(word)}`);
  }
  return words.join(" ");
}

/** @param {number} ms */
function time(ms) {
  return `${Math.round(ms * 1000)}us`;
}

module.exports = { startCluster };
