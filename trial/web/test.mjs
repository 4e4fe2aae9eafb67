// Runs a scenario in the simulator for browsers, and prints how large the simulator is and how long it takes. With a
// digest, the run must have it: the one that `trial run` prints.
//
//   node trial/web/test.mjs SIMULATOR.wasm SCENARIO.json [DIGEST]
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';

const [wasm, file, digest] = process.argv.slice(2);
const bytes = readFileSync(wasm);
const megabytes = length => `${(length / 1e6).toFixed(2)} MB`;
const began = performance.now();
const { instance } = await WebAssembly.instantiate(bytes);
const { memory, input, run, output } = instance.exports;
const started = performance.now();

function ask(question) {
  const request = new TextEncoder().encode(JSON.stringify(question));
  const at = input(request.length);
  new Uint8Array(memory.buffer, at, request.length).set(request);
  const length = run();
  return JSON.parse(new TextDecoder().decode(new Uint8Array(memory.buffer, output(), length)));
}

const answer = ask({ run: { text: readFileSync(file, 'utf8') } });
const ended = performance.now();
const shown = answer.run?.digest ?? (answer.error || answer.explained);
console.log(`${shown}   ${megabytes(bytes.length)}, compressed ${megabytes(gzipSync(bytes).length)}`);
console.log(`start ${(started - began).toFixed(0)} ms, first run ${(ended - started).toFixed(0)} ms`);
if (digest && shown !== digest) {
  console.error(`the digest should be ${digest}`);
  process.exit(1);
}
