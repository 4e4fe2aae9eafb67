// Finds the program, and writes values as its options.
const { existsSync } = require("node:fs");
const { delimiter, join } = require("node:path");
const { fileURLToPath } = require("node:url");

/** The words that start Trial. The variable TRIAL is a path, or several words such as `cargo trial`. */
function command() {
  const named = process.env.TRIAL?.trim();
  if (named) return existsSync(named) ? [named] : named.split(/\s+/);
  const folders = (process.env.PATH ?? "").split(delimiter).filter(Boolean);
  const ending = process.platform === "win32" ? ".exe" : "";
  // Twisted has a command `trial`, too.
  const found = ["kafka-trial", "trial"].flatMap((name) => folders.map((it) => join(it, name + ending))).find(existsSync);
  if (!found) throw new Error("neither kafka-trial nor trial is in the PATH: install Trial, or name it in TRIAL");
  return [found];
}

/** @param {Record<string, unknown>} values by their paths in a scenario */
function changes(values = {}) {
  return Object.entries(values).map(([path, value]) => `--set=${path}=${JSON.stringify(value)}`);
}

/** @param {Record<string, unknown>} values */
function pairs(values = {}) {
  return Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : `${key}=${value}`));
}

/** @param {string | URL} file */
function pathOf(file) {
  return typeof file === "string" ? file : fileURLToPath(file);
}

/**
 * A misspelled option must not give a test that passes without it.
 * @param {object} options
 * @param {string[]} known
 */
function checkOptions(options, known) {
  if (typeof options !== "object") throw new TypeError(`expected an object with some of ${known.join(", ")}`);
  const wrong = Object.keys(options).find((it) => !known.includes(it));
  if (wrong) throw new TypeError(`no option "${wrong}": there are ${known.join(", ")}`);
}

module.exports = { command, changes, pairs, pathOf, checkOptions };
