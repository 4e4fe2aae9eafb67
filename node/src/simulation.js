// Runs a scenario, with the programs in it, under many seeds: `trial fuzz` as a child process.
const { spawn } = require("node:child_process");
const { createHash } = require("node:crypto");
const { once } = require("node:events");
const { basename, delimiter, dirname, join } = require("node:path");
const { changes, checkOptions, command, pairs, pathOf } = require("./program.js");

class SimulationFailed extends Error {
  name = "SimulationFailed";
}

/** @type {typeof import("./api.js").simulate} */
async function simulate(scenario, options = {}) {
  checkOptions(options, ["seeds", "nemesis", "require", "env", "set", "out", "args"]);
  const file = pathOf(scenario);
  // Simulations that run side by side need results of their own.
  const unique = createHash("sha256").update(JSON.stringify([file, options])).digest("hex").slice(0, 6);
  const [program, ...first] = command();
  const words = [
    ...["fuzz", "--stop-after=1", "--no-regressions", "--no-progress", "--no-ci", "--color=never"],
    `--seeds=${process.env.TRIAL_SEEDS || (options.seeds ?? 20)}`,
    `--base=${process.env.TRIAL_BASE || 1}`,
    `--out=${join(options.out ?? "target/trial/tests", `${basename(file).split(".")[0]}-${unique}`)}`,
    ...(options.nemesis ? [`--nemesis=${options.nemesis}`] : []),
    ...(options.require ?? []).map((it) => `--require=${it}`),
    ...pairs(options.env).map((it) => `--env=${it}`),
    ...changes(options.set),
    ...(options.args ?? []),
  ];
  // The commands of a report must find the same `node`.
  const own = dirname(process.execPath);
  const env = {
    ...process.env,
    PATH: [own, process.env.PATH].filter(Boolean).join(delimiter),
    TRIAL_COMMAND: `PATH=${quoted(own)}:"$PATH" ${[program, ...first].map(quoted).join(" ")}`,
    TRIAL_ENDS_WITH_PARENT: "1",
  };
  const child = spawn(program, [...first, ...words, "--", file], { env, stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", (text) => (output += text));
  const [code, signal] = await once(child, "close");
  if (code !== 0) throw new SimulationFailed(signal ? `trial fuzz ended with ${signal}\n${output}` : errorFirst(output));
  return output;
}

/**
 * The headline of the failure on one line, then its report, then the campaign. Test runners show the first line.
 * @param {string} output
 */
function errorFirst(output) {
  const report = /^FAIL {2}.*\n((?: {6}.*\n)+)/m.exec(output);
  if (!report) return output;
  return `${report[1].trim().replace(/\s+/g, " ")}\n\n${output.slice(report.index)}\n${output.slice(0, report.index)}`;
}

/** @param {string} word */
function quoted(word) {
  return /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

module.exports = { simulate, SimulationFailed };
