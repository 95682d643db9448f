// Does what the README of strongloop/supercluster shows, through the HTTP API of scagent.
//
// Usage: node master.mjs [REPOSITORY COMMAND...]

import { Agent } from './agent.mjs';

/** @import { Result, Task } from './agent.mjs' */

/**
 * Returns the task that calls a function. Only its source travels, so it cannot use variables of this program.
 * @template {unknown[]} Args
 * @param {(...args: Args) => unknown} f
 * @param {Args} args
 * @returns {Task}
 */
function call(f, ...args) {
  return { kind: 'js', source: f.toString(), args };
}

/**
 * Prints each result as it comes: its output, or else the value of its function.
 * @param {string} title
 * @param {AsyncIterable<Result>} results
 */
async function print(title, results) {
  for await (const r of results) {
    if (r.state === 'done') {
      console.log(`${title}, on ${r.worker}: ${r.stdout?.trim() || JSON.stringify(r.result)}`);
    } else {
      console.error(`${title}: ${r.state}: ${r.stderr?.trim() || r.error}`);
      process.exitCode = 1;
    }
  }
}

async function main() {
  const [repository, ...command] = process.argv.slice(2);
  const agent = new Agent();

  // master.on('workerAvailable', …). Without the break, the loop greets each worker that ever joins.
  for await (const worker of agent.availableWorkers()) {
    await print('greeting', agent.run({ on: [worker.id] }, call(function () { console.log('Hello World'); })));
    break;
  }

  // sendTaskTo(undefined, …), sendTaskToAll(…) and sendTaskTo(query, …)
  const sum = call(function (a, b) { return a + b; }, 1, 1);
  await print('1+1 anywhere', agent.run({}, sum));
  await print('1+1 everywhere', agent.run({ all: true }, sum));
  await print('1+1 by a query', agent.run({ where: 'slots >= 1' }, sum));

  // {type: 'file'}, for a list of arguments. The file is sent once.
  const blob = await agent.upload(new URL('primes.mjs', import.meta.url));
  const limits = ['1000000', '10000', '100'];
  const files = limits.map((limit) => ({ kind: 'file', name: 'primes.mjs', interpreter: 'node', blob, args: [limit] }));
  await print('file', agent.runList(files));

  // {type: 'github'}
  if (repository) {
    await print('repository', agent.run({}, { kind: 'git', url: repository, argv: command }));
  }

  // master.msgToAll(…)
  const receivers = await agent.send({ where: '"worker" in role' }, 'hello', { str: 'Hello world!' });
  console.log(`workers that have the event: ${receivers}`);
}

try {
  await main();
} catch (error) {
  console.error(`master: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 1;
}
