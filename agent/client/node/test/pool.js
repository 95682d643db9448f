// Pools on loopback, and programs that use the package.
'use strict';

const { execFileSync, spawn } = require('node:child_process');
const { randomUUID } = require('node:crypto');
const { once } = require('node:events');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { text } = require('node:stream/consumers');
const { setTimeout: sleep } = require('node:timers/promises');

const scagent = require('..');

/** @import { TestContext } from 'node:test' */

// Agents must not use the user's secret. As with a default secret, the mark makes root's tasks run as nobody.
const secretDir = fs.mkdtempSync(path.join(os.tmpdir(), 'scagent-test-'));
process.on('exit', () => fs.rmSync(secretDir, { recursive: true }));
process.env.SCAGENT_SECRET_FILE = path.join(secretDir, 'secret');
execFileSync(process.env.SCAGENT_PROGRAM || 'scagent', ['secret', 'new'], { stdio: 'pipe' });
fs.writeFileSync(`${process.env.SCAGENT_SECRET_FILE}.unasked`, '');

const loopback = () => ({ bindTo: '127.0.0.1', port: 0, multicast: false, cluster: randomUUID().slice(0, 8) });

/** Starts a tracker, a master, and the workers w1 and w2. */
async function startPool() {
  const network = loopback();
  const tracker = scagent.createTracker(network);
  const { addr, port } = await tracker.ready();

  const config = { ...network, tracker: { addr, port } };
  const [w1, w2] = [1, 2].map((n) => scagent.createWorker({ ...config, name: `w${n}`, data: { n }, slots: 1 }));
  const master = scagent.createMaster({ ...config, name: 'm' });
  const knowMaster = [w1, w2].map((worker) => once(worker, 'masterAvailable'));

  const nodes = [master, w1, w2, tracker];
  for (const node of nodes) await until(async () => (await node.workers()).length === 2);
  await Promise.all(knowMaster);
  return { config, tracker, master, w1, w2, close: () => Promise.all(nodes.map((node) => node.close())) };
}

/** @param {() => unknown} condition */
async function until(condition) {
  const signal = AbortSignal.timeout(120_000); // only ends a test that has failed
  while (!(await condition())) await sleep(20, undefined, { signal });
}

/**
 * Makes a directory with files, in which require('scagent') works.
 * @param {TestContext} t
 * @param {Record<string, string>} files
 */
function project(t, files) {
  const top = fs.mkdtempSync(path.join(os.tmpdir(), 'scagent-test-'));
  t.after(() => fs.rmSync(top, { recursive: true }));
  fs.chmodSync(top, 0o755); // tasks of root run as nobody
  fs.mkdirSync(path.join(top, 'node_modules'));
  fs.symlinkSync(path.dirname(__dirname), path.join(top, 'node_modules', 'scagent'));

  const dir = path.join(top, 'project');
  for (const [name, content] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(dir, name)), { recursive: true });
    fs.writeFileSync(path.join(dir, name), content);
  }
  return dir;
}

/**
 * Starts a script of a project.
 * @param {string} cwd
 * @param {string} script
 * @param {NodeJS.ProcessEnv} [env]
 */
function startScript(cwd, script, env) {
  const child = spawn(process.execPath, [script], { cwd, env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'inherit'] });
  return { child, output: text(child.stdout) };
}

module.exports = { loopback, project, startPool, startScript, until };
