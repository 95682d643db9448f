// Sends functions, a file, a repository and a message to the workers.
//
// Usage: node master.mjs [GIT_SERVER USER REPO COMMAND...]

import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

import { createMaster } from '../../../agent/client/node/index.js'; // in your project: 'scagent'

const master = createMaster();

const [name, worker] = await once(master, 'workerAvailable');
await master.sendTaskTo(worker, (host) => console.log(`Hello from ${host}`), [name]);

// Only the source of a function travels, so it cannot use variables of this program.
const sum = (a = 0, b = 0) => a + b;
console.log('1+1 anywhere:', await master.sendTaskTo(undefined, sum, [1, 1]));
console.log('1+1 everywhere:', await master.sendTaskToAll(sum, [1, 1]));
console.log('1+1 by a query:', await master.sendTaskTo('slots >= 1', sum, [1, 1]));

// These three tasks run at the same time.
const fileName = fileURLToPath(new URL('primes.mjs', import.meta.url));
const counts = [100, 10_000, 1_000_000].map((limit) => master.sendTaskTo(undefined, { type: 'file', fileName, args: [limit] }));
for (const result of await Promise.all(counts)) {
  console.log(`file, on ${result.worker}: ${result.stdout.trim()}`);
}

const [server, user, repo, cmd, ...args] = process.argv.slice(2);
if (server) {
  const result = await master.sendTaskTo(undefined, { type: 'github', git_base: server, user, repo, cmds: { cmd: { cmd, args } } });
  console.log(`repository, on ${result.worker}: ${result.stdout.trim()}`);
}

console.log('workers that have the message:', await master.msgToAll('hello', { from: 'master.mjs' }));
await master.close();
