// The settings of a client, read from the files that `trial serve` has made.
/** @import { Ready } from "./server.js" */
/** @import { KafkajsConfig } from "./api.js" */
const { readFileSync } = require("node:fs");
const { join } = require("node:path");

/** @type {(ready: Ready, user?: string) => Record<string, string>} */
function clientConfig(ready, user) {
  const text = user || ready.security ? fileOf(ready, "conf", user) : "";
  const settings = [...text.matchAll(/^(.*?)=(.*)$/gm)].map((it) => it.slice(1));
  return { "bootstrap.servers": ready.bootstrap, ...Object.fromEntries(settings) };
}

/** @type {(ready: Ready, user?: string) => KafkajsConfig} */
function kafkajsConfig(ready, user) {
  const settings = clientConfig(ready, user);
  /** @type {KafkajsConfig} */
  const config = { brokers: ready.bootstrap.split(",") };
  const files = ["ca", "certificate", "key"].map((it) => settings[`ssl.${it}.location`]);
  const [ca, cert, key] = files.map((it) => it && readFileSync(it, "utf8"));
  if (ca) config.ssl = { ca, cert, key };
  const mechanism = settings["sasl.mechanism"]?.toLowerCase();
  if (mechanism === "oauthbearer") {
    const value = fileOf(ready, "token", user).trim();
    config.sasl = { mechanism, oauthBearerProvider: async () => ({ value }) };
  } else if (mechanism === "plain" || mechanism === "scram-sha-256" || mechanism === "scram-sha-512") {
    config.sasl = { mechanism, username: settings["sasl.username"], password: settings["sasl.password"] };
  }
  return config;
}

/** @type {(ready: Ready, ending: string, user?: string) => string} */
function fileOf({ security }, ending, user = "admin") {
  if (!security?.users.length) throw new Error('the cluster has made no users: start it with secure: "SASL_SSL"');
  if (!security.users.includes(user)) throw new Error(`no user "${user}": there are ${security.users.join(", ")}`);
  return readFileSync(join(security.folder, `${user}.${ending}`), "utf8");
}

module.exports = { clientConfig, kafkajsConfig };
