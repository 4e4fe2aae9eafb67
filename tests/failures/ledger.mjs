// Fails in the way that the first argument names. The second is an account.
import assert from 'node:assert';
import { readFileSync } from 'node:fs';

function check(holds, message) {
  if (!holds) throw new Error(message);
}

function audit(name, account) {
  assert(name !== 'twice', `account ${account} was credited twice`);
  if (name === 'receipt') assert.deepStrictEqual({ account }, {});
  check(name !== 'helper-a', `${account} is overdrawn`);
  check(name !== 'helper-b', `${account} is closed`);
  if (name === 'library') readFileSync(account);
  if (name === 'text-a') throw 'orders are lost';
  if (name === 'text-b') throw 'orders are duplicated';
}

const [name, account] = process.argv.slice(2);
try {
  if (name.startsWith('wrapped:')) audit(name.slice(8), account);
} catch (cause) {
  throw new Error('the audit failed', { cause });
}
audit(name, account);
console.error(`account ${account} is unknown`);
process.exit(1);
