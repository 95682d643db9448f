'use strict';

const assert = require('node:assert/strict');
const { execSync } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const { test } = require('node:test');

const scagent = require('..');
const { openAgent } = require('../lib/agent');
const { Cleanup } = require('../lib/cleanup');
const { loopback, project, startScript, until } = require('./pool');

/**
 * Starts an agent that stands for the one of the host.
 * @param {import('node:test').TestContext} t
 */
async function hostAgent(t) {
  const cleanup = new Cleanup();
  const { api, child } = await openAgent('master', { local: true }, cleanup);
  const { state_dir: stateDir } = await api.request('GET', '/v1/info');

  t.after(async () => {
    await child?.stop();
    cleanup.close();
    fs.rmSync(stateDir, { recursive: true, force: true }); // a killed agent leaves it
  });
  return { api, child };
}

/** @param {import('../lib/api').Api} api */
async function unfinishedTasks(api) {
  /** @type {{finished_at: string | null}[]} */
  const tasks = await api.request('GET', '/v1/tasks');
  return tasks.filter((task) => !task.finished_at).length;
}

const TWO_ENDLESS_CALLS = `
  const master = require('scagent').createMaster();
  const endless = () => new Promise((done) => setTimeout(done, 1e6));
  master.on('error', () => {});
  master.sendTaskTo(undefined, endless, (error) => console.log(error.name));
  master.sendTaskToAll(endless, (error) => console.log(error.name));`;

test('functions and files of an ES module have the packages of its project', async (t) => {
  const dependencies = { seven: 'file:seven', scagent: 'file:../stub', 'scagent-linux-x64': 'file:../stub' };
  const manifest = { type: 'module', scripts: { prepare: 'exit 1' }, dependencies };
  const dir = project(t, {
    'package.json': JSON.stringify(manifest),
    '../stub/package.json': '{"name": "scagent", "version": "1.0.0"}',
    'seven/package.json': '{"name": "seven", "version": "1.0.0"}',
    'seven/index.js': 'module.exports = 7',
    'six.cjs': 'module.exports = 6',
    'file.js': 'import seven from "seven"; console.log(seven)',
    'lib/sent.cjs': 'console.log(require("../six.cjs"))',
    'main.js': `
      import { createMaster } from 'scagent';
      const master = createMaster({ local: true, inputs: ['six.cjs', 'lib'], env: { WORD: 'printed' } });
      await master.sendTaskTo(undefined, () => console.log(process.env.WORD));
      console.log(await master.sendTaskToAll(() => require('./six.cjs') * require('seven')));
      for (const fileName of ['file.js', 'lib/sent.cjs']) {
        console.log((await master.sendTaskTo(undefined, { type: 'file', fileName })).stdout.trim());
      }
      await master.close();`,
  });
  execSync('npm install --package-lock-only --ignore-scripts --offline --no-audit --no-update-notifier', { cwd: dir });

  assert.equal(await startScript(dir, 'main.js').output, 'printed\n[ 42 ]\n7\n6\n');
});

test('a killed program leaves the pool, and leaves no files', async (t) => {
  const network = loopback();
  const tracker = scagent.createTracker(network);
  t.after(() => tracker.close());
  const { addr, port } = await tracker.ready();

  const dir = project(t, { 'main.js': `require('scagent').createWorker(${JSON.stringify({ ...network, tracker: { addr, port } })})` });
  const { child } = startScript(dir, 'main.js', { TMPDIR: dir });
  await once(tracker, 'workerAvailable');

  child.kill('SIGKILL');
  await once(tracker, 'workerUnavailable');
  await until(() => fs.readdirSync(dir).length === 1);
});

test("a killed program's tasks end on the agent of the host", async (t) => {
  const { api } = await hostAgent(t);
  const { child } = startScript(project(t, { 'main.js': TWO_ENDLESS_CALLS }), 'main.js', api.env);
  await until(async () => (await unfinishedTasks(api)) === 2);

  child.kill('SIGKILL');
  await until(async () => (await unfinishedTasks(api)) === 0);
});

test('a killed agent fails the calls, and the program ends', async (t) => {
  const { api, child } = await hostAgent(t);
  const { output } = startScript(project(t, { 'main.js': TWO_ENDLESS_CALLS }), 'main.js', api.env);
  await until(async () => (await unfinishedTasks(api)) === 2);

  child?.process.kill('SIGKILL');
  assert.equal(await output, 'ScagentError\nScagentError\n');
});

test('a missing or old program is an error event', async (t) => {
  const dir = project(t, {
    'main.js': `require('scagent').createWorker().on('error', (error) => console.log(error.code))`,
    old: '#!/bin/sh\necho "scagent agent: unknown flag -child" >&2; exit 2',
  });
  fs.chmodSync(`${dir}/old`, 0o755);

  assert.equal(await startScript(dir, 'main.js', { SCAGENT_PROGRAM: `${dir}/absent` }).output, 'no_program\n');
  assert.equal(await startScript(dir, 'main.js', { SCAGENT_PROGRAM: `${dir}/old` }).output, 'too_old\n');
});

test('a program is too old if it lacks a flag of the package, but not one of the user', async (t) => {
  const dir = project(t, {
    'main.js': `
      const master = require('scagent').createMaster({ local: true, flags: ['-result'] });
      master.sendTaskTo(undefined, () => 1, []).catch((error) => console.log(error.code)).finally(() => master.close());`,
    old: `#!/bin/sh
      [ "$1" = calls ] || exec "${process.env.SCAGENT_PROGRAM ?? 'scagent'}" "$@"
      echo '{"error":{"reason":"usage","message":"unknown flag -results"}}'
      exit 125`,
  });
  fs.chmodSync(`${dir}/old`, 0o755);

  assert.equal(await startScript(dir, 'main.js', { SCAGENT_PROGRAM: `${dir}/old` }).output, 'too_old\n');
  assert.equal(await startScript(dir, 'main.js').output, 'usage\n');
});

test('the printed rows of parallel calls stay whole', async (t) => {
  const dir = project(t, {
    'main.js': `
      async function row() {
        process.stdout.write('input,');
        await new Promise((resolve) => setTimeout(resolve, 500));
        console.log('result');
      }
      const master = require('scagent').createMaster({ local: true });
      Promise.all([1, 2].map(() => master.sendTaskTo(undefined, row, []))).finally(() => master.close());`,
  });

  assert.equal(await startScript(dir, 'main.js').output, 'input,result\n'.repeat(2));
});

test('invalid options are errors', async () => {
  // @ts-expect-error
  assert.throws(() => scagent.createWorker({ slot: 1 }), /Unknown option "slot"/);
  // @ts-expect-error
  assert.throws(() => scagent.createMaster({ tracker: 'host' }), /"tracker" option must be of type object, not string/);
  assert.throws(() => scagent.createMaster({ local: true, port: 1 }), /"local" and "port" can't be used together/);

  await assert.rejects(scagent.createWorker({ ...loopback(), slots: 0 }).ready(), /invalid -slots 0/);
  await assert.rejects(scagent.createMaster({ addr: `unix://${__dirname}/absent` }).ready(), { code: 'no_agent' });
});
