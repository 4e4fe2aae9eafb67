// Counts six seconds, and fails.
let ticks = 0;
setInterval(() => {
  ticks += 1;
  if (ticks === 6) process.exit(7); // breakpoint
}, 1000);
