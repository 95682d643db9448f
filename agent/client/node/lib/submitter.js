// Runs the tasks of a master: calls for one worker through `scagent calls`, all others by `scagent submit`.
'use strict';

const fs = require('node:fs');

const { Bridge } = require('./bridge');
const { CALL_FILE } = require('./call.cjs');
const { ScagentError } = require('./errors');
const { Child, flags } = require('./program');
const { projectSetup } = require('./project');
const { commandForSentScript } = require('./task');

/** @import { ApiTarget } from './target' */
/** @import { Answer, EncodedTask } from './task' */

const CALL_MODULE = require.resolve('./call.cjs');
// Functions require from the top of the work directory, even if another input contains this package.
const CALL_INPUT = `${CALL_MODULE}:call.cjs`;

const MAX_INLINE_BYTES = 32 << 10;

// Each is a process. Calls for further workers use submit, and further submissions wait.
const MAX_BRIDGES = 16;
const MAX_SUBMISSIONS = 64;

/** @param {number} [ms] */
const duration = (ms) => (ms === undefined ? undefined : `${ms}ms`);

/** @param {object} [values] */
const pairs = (values = {}) => Object.entries(values).map(([name, value]) => `${name}=${value}`);

/**
 * @param {any} status a line of `scagent submit -json`
 * @returns {Answer}
 */
function answerOf(status) {
  const text = (/** @type {string} */ stream) => status[stream] ?? Buffer.from(status[`${stream}_base64`] ?? '', 'base64').toString();
  const error = status.state === 'done' ? undefined : { reason: status.reason || status.state, message: status.error };
  return { ...status, stdout: text('stdout'), stderr: text('stderr'), error };
}

class Submitter {
  #config;
  #api;
  #cleanup;
  #onNotice;
  #project;

  /** @type {Set<Child>} */
  #children = new Set();
  /** @type {Map<string | undefined, Bridge>} by worker; undefined is any */
  #bridges = new Map();
  #submissions = 0;
  /** @type {((value?: unknown) => void)[]} */
  #waiting = [];
  #isClosed = false;

  /**
   * @param {import('..').MasterConfig} config
   * @param {import('./api').Api} api
   * @param {import('./cleanup').Cleanup} cleanup
   * @param {(text: string) => void} onNotice
   */
  constructor(config, api, cleanup, onNotice) {
    this.#config = config;
    this.#api = api;
    this.#cleanup = cleanup;
    this.#onNotice = onNotice;

    const { setup = true } = config;
    this.#project = setup === true ? projectSetup(cleanup) : { line: setup || undefined, inputs: [] };
  }

  /**
   * @param {ApiTarget} target
   * @param {EncodedTask} task
   * @returns {AsyncGenerator<Answer>}
   */
  async *run(target, task) {
    if (task.type !== 'function') {
      const json = commandForSentScript(task, this.#config.inputs) ?? task.json;
      yield* this.#submit([...flags(target), ...this.#flags(task.type)], json);
      return;
    }

    const file = Buffer.byteLength(task.json) > MAX_INLINE_BYTES ? this.#cleanup.write(task.json) : undefined;
    const args = file ? [] : [JSON.parse(task.json)];
    try {
      const bridge = this.#bridgeFor(target);
      if (bridge) yield await bridge.call({ args, files: file ? { [CALL_FILE]: file } : undefined });
      else yield* this.#submitCall(target, args, file);
    } finally {
      if (file) fs.rmSync(file, { force: true });
    }
  }

  /**
   * Makes later calls for a worker check again whether it accepts tasks.
   * @param {import('..').Member} worker
   */
  forget(worker) {
    this.#bridges.get(worker.id)?.end();
    this.#bridges.get(worker.name)?.end();
  }

  /** Cancels all tasks. */
  async close() {
    this.#isClosed = true;

    for (const child of this.#children) {
      if (child.command === 'submit') child.process.kill();
    }
    await Promise.all([...this.#children].map((child) => child.stop()));
  }

  /** @param {EncodedTask['type']} type */
  #flags(type) {
    const config = this.#config;
    const common = flags({
      image: config.image,
      env: pairs(config.env),
      need: pairs(config.need),
      retry: config.retry,
      timeout: duration(config.timeout),
      'wait-workers': duration(config.waitWorkers),
    });
    if (type === 'github') return common; // a repository is another project

    const { line, inputs } = this.#project;
    const setupInputs = [...inputs, ...(config.setupInputs ?? [])];
    const setup = line ? { setup: line, 'setup-in': setupInputs } : { in: setupInputs };
    return [...common, ...flags(setup), ...flags({ in: config.inputs })];
  }

  /** @param {string[]} args */
  #start(args) {
    if (this.#isClosed) throw new ScagentError('closed', 'the master is closed');

    const child = new Child(args, { env: { ...process.env, ...this.#api.env } });
    this.#children.add(child);
    child.ended.then(() => this.#children.delete(child));
    return child;
  }

  /** @param {ApiTarget} target */
  #bridgeFor({ on = [], where }) {
    if (where || on.length > 1) return undefined;

    for (const [key, bridge] of this.#bridges) {
      if (!bridge.acceptsCalls) this.#bridges.delete(key);
    }

    const [worker] = on;
    const mayStart = !worker || this.#bridges.size < MAX_BRIDGES;
    if (!this.#bridges.has(worker) && mayStart) {
      const child = this.#start(['calls', ...flags({ node: `${CALL_MODULE}:call`, in: CALL_INPUT, on }), ...this.#flags('function')]);
      this.#bridges.set(worker, new Bridge(child, this.#onNotice));
    }
    return this.#bridges.get(worker);
  }

  /**
   * @param {ApiTarget} target
   * @param {unknown[]} args
   * @param {string} [file] with the call, in place of args
   */
  #submitCall(target, args, file) {
    const callee = { file: 'call.cjs', own_inputs: file && [CALL_FILE] };
    const inputs = [CALL_INPUT];
    if (file) inputs.push(`${file}:${CALL_FILE}`);

    const task = { kind: 'node', name: 'call', callee, args };
    return this.#submit([...flags({ ...target, in: inputs }), ...this.#flags('function')], JSON.stringify({ task }));
  }

  /**
   * @param {string[]} args
   * @param {string} json the task object
   */
  async *#submit(args, json) {
    if (this.#submissions++ >= MAX_SUBMISSIONS) await new Promise((resolve) => this.#waiting.push(resolve));

    try {
      const child = this.#start(['submit', '-json', '-task=-', ...args]);
      this.#cleanup.watch(child.process);
      child.process.stdin.end(json);

      const statuses = [];
      for await (const status of child.values()) {
        statuses.push(status);
        yield answerOf(status);
      }

      if ((await child.ended) === 0) {
        for (const text of child.messages()) this.#onNotice(text); // such as workers that were left out
      } else if (statuses.every((status) => status.state === 'done')) {
        throw await child.failure('submit_failed');
      }
    } finally {
      this.#submissions--;
      this.#waiting.shift()?.();
    }
  }
}

exports.Submitter = Submitter;
