// A whole Kafka cluster for tests: served on real sockets, or simulated with your program inside.
/// <reference lib="esnext.disposable" />

export type Settings = Record<string, string | number | boolean>;

export interface ClusterOptions {
  /** A file with brokers, settings and topics. */
  scenario?: string | URL;
  /** Names, or the partitions of each name. */
  topics?: string | string[] | Record<string, number>;
  brokers?: number;
  /** Lines of `server.properties`. */
  config?: Settings;
  /** `SASL_SSL` (or `true`), `SSL`, `SASL_PLAINTEXT` or a file. */
  secure?: boolean | string;
  schemaRegistry?: boolean;
  /** Any value of the scenario, such as `topology.controllers`. */
  set?: Record<string, unknown>;
  /** More options for `trial serve`. */
  args?: string[];
}

/** Starts three brokers and three controllers on free ports, and waits until they serve. */
export function startCluster(options?: ClusterOptions): Promise<Cluster>;

/**
 * A cluster ends with this process at the latest, also after `kill -9`, and removes its data. A node is named as
 * `broker-1`, or by its role, as `leader:orders-0`, `coordinator:billing` or `controller:active`.
 */
export interface Cluster extends AsyncDisposable {
  /** The `bootstrap.servers` for your clients. */
  readonly bootstrap: string;
  /** The same as a list. */
  readonly brokers: string[];
  /** The URL of the schema registry, with `schemaRegistry`. */
  readonly schemaRegistry: string | undefined;
  /** Certificates, keys, tokens and client settings, with `secure`. */
  readonly securityFolder: string | undefined;
  /** What the cluster has said by itself, such as the reason for which it has disconnected a client. */
  readonly notes: readonly string[];

  /**
   * All that clients on librdkafka need to connect. On a secure cluster, `user` is the super user `admin` unless given.
   * `alice` may use all topics and groups, `bob` none.
   */
  clientConfig(user?: string): Record<string, string>;
  /** The same for KafkaJS. */
  kafkajsConfig(user?: string): KafkajsConfig;

  /** Creates a topic. Settings are `partitions`, `replication`, and topic configs. */
  createTopic(name: string, settings?: Settings): Promise<void>;
  /** The names of all topics but Kafka's own. */
  topics(): Promise<string[]>;
  /** The nodes that have these roles now. */
  who(...roles: string[]): Promise<string[]>;
  /** Kills nodes, like `kill -9`. Returns their names. */
  crash(...nodes: string[]): Promise<string[]>;
  /** Starts a controlled shutdown of nodes. Returns their names. */
  shutdown(...nodes: string[]): Promise<string[]>;
  /** Starts nodes that are down. `settle` waits until they have caught up. */
  restart(...nodes: string[]): Promise<void>;
  /** Freezes nodes. Returns their names. */
  pause(...nodes: string[]): Promise<string[]>;
  /** Lets frozen nodes go on. */
  resume(...nodes: string[]): Promise<void>;
  /**
   * Breaks the links between two sides, or between one and all others. A side is nodes with commas between them,
   * `brokers`, `controllers` or `clients`.
   */
  cut(one: string, other?: string): Promise<void>;
  /** Breaks only the direction from one side to the other. */
  cutOneWay(from: string, to: string): Promise<void>;
  /** Delays the messages between two sides. */
  delay(one: string, other: string, ms: number): Promise<void>;
  /** Closes the connections between two sides. */
  reset(one: string, other: string): Promise<void>;
  /** Lets every disk operation of a node take this much longer. */
  slowDisk(node: string, ms: number): Promise<void>;
  /** Changes the responses to the next requests of an API. A fault that ends without a hit gives a process warning. */
  next(api: string, fault: Fault): Promise<void>;
  /** What `next` has asked for, and how many requests it has hit. */
  pending(): Promise<string>;
  /** Ends what `next` has asked for. */
  clear(): Promise<void>;
  /** Ends all faults of links, disks and requests, and resumes frozen nodes. */
  heal(): Promise<void>;
  /** Heals, starts the nodes that are down, and waits until all replicas are in sync. */
  settle(): Promise<void>;
  /** The state of nodes and partitions, as text for people. */
  status(): Promise<string>;
  /** Carries out a line as typed to `trial serve`, and returns the response. */
  do(line: string): Promise<string>;
  /** Ends the cluster, and removes its data. */
  close(): Promise<void>;
}

type Login<Mechanism> = { mechanism: Mechanism; username: string; password: string };

export interface KafkajsConfig {
  brokers: string[];
  /** Also fits `tls.connect`. */
  ssl?: { ca: string; cert?: string; key?: string };
  sasl?:
    | Login<"plain">
    | Login<"scram-sha-256">
    | Login<"scram-sha-512">
    | { mechanism: "oauthbearer"; oauthBearerProvider: () => Promise<{ value: string }> };
}

/** What clients get. The last five fields choose requests. */
export interface Fault {
  /** By Kafka's name: `NOT_LEADER_OR_FOLLOWER`. */
  error?: string;
  /** The connection is closed. */
  close?: boolean;
  /** The response comes this much later. */
  delayMs?: number;
  /** The broker carries the request out first. */
  after?: boolean;
  /** 1 unless given. */
  times?: number | "all";
  topic?: string;
  partition?: number;
  group?: string;
  client?: string;
  broker?: string;
}

/** The cluster has rejected a command, or has ended. */
export class ClusterError extends Error {}

export interface SimulationOptions {
  /** 20 unless given. The variables `TRIAL_SEEDS` and `TRIAL_BASE` try more seeds and other ones. */
  seeds?: number;
  /** Adds random faults. */
  nemesis?: string;
  /** What must hold. */
  require?: string[];
  /** Variables for the programs. A repro keeps only their names. */
  env?: Record<string, string>;
  /** Changes the scenario. */
  set?: Record<string, unknown>;
  /** The folder for results: `target/trial/tests` unless given. */
  out?: string;
  /** More options for `trial fuzz`. */
  args?: string[];
}

/** Runs a scenario until a seed fails, or returns the summary. In the scenario, `node` is that of the test. */
export function simulate(scenario: string | URL, options?: SimulationOptions): Promise<string>;

/** A run has failed. The message is its report, with the command that repeats it. */
export class SimulationFailed extends Error {}
