'use strict';

const assert = require('node:assert/strict');
const path = require('node:path');
const { test } = require('node:test');

const scagent = require('..');
const { project } = require('./pool');

const seed = () => process.env.SEED;

/**
 * @param {import('node:test').TestContext} t
 * @param {string[]} flags
 */
function masterWith(t, flags) {
  const master = scagent.createMaster({ local: true, flags });
  t.after(() => master.close());
  return master;
}

test('flags reach functions and files', async (t) => {
  const master = masterWith(t, ['-env', 'SEED=7', '-priority', '-1']);
  assert.equal(await master.sendTaskTo(undefined, seed), '7');
  assert.deepEqual(await master.sendTaskToAll(seed), ['7']);

  const dir = project(t, { 'seed.js': 'console.log(process.env.SEED)' });
  const { stdout } = await master.sendTaskTo(undefined, { type: 'file', fileName: path.join(dir, 'seed.js') });
  assert.equal(stdout, '7\n');
});

test('a task outside the shared job rejects a flag for that job', async (t) => {
  const master = masterWith(t, ['-hedge']);
  await assert.rejects(master.sendTaskToAll(seed), { name: 'TypeError', message: /can't use -hedge/ });
  assert.equal(await master.sendTaskTo(undefined, () => 1), 1);
});

test('the notice of a discarded file names the flag that keeps it', async (t) => {
  const master = masterWith(t, []);
  const notice = new Promise((resolve) => master.once('notice', resolve));

  await master.sendTaskTo(undefined, () => require('node:fs').writeFileSync('a.txt', ''));
  assert.match(await notice, /to download it, pass flags: \["-out", "a.txt"\]/);
});

test('an invalid flag is named', async (t) => {
  assert.throws(() => masterWith(t, ['--on=w1']), /can't include -on/);
  await assert.rejects(masterWith(t, ['-bogus']).sendTaskTo(undefined, seed), /unknown flag -bogus/);
});
