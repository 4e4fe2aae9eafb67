// Two async functions wait for a timer. With an argument, the program loops.
import { setTimeout } from "node:timers/promises";

async function work() {
  await setTimeout(1e9); // waits
}

async function main() {
  await setTimeout(1000);
  console.log("here"); // prints
  for (globalThis.rounds = 0; process.argv[2]; ) globalThis.rounds++; // loops
  await setTimeout(2000);
  process.exit(3); // exits
}

await Promise.all([work(), work(), main()]);
