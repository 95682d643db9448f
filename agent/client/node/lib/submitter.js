// Runs a master's tasks. A function call for a single worker goes through `scagent calls`, and everything else through
// `scagent submit`.
'use strict';

const fs = require('node:fs');
const path = require('node:path');

const { Bridge } = require('./bridge');
const { BYTES_FILE, CALL_FILE, writeChunks } = require('./call.cjs');
const { ScagentError } = require('./errors');
const { checkSubmitFlags } = require('./flags');
const { Child, flags } = require('./program');
const { projectSetup } = require('./project');
const { commandForSentScript } = require('./task');

/** @import { ApiTarget } from './target' */
/** @import { Answer, EncodedTask } from './task' */

const CALL_MODULE = require.resolve('./call.cjs');
// Upload call.cjs to the top of the work directory, so that functions resolve require() from there even if another input contains
// this package.
const CALL_INPUT = `${CALL_MODULE}:call.cjs`;

// Lets a call return a file, as `scagent calls -results` does. See tasks/aspect/opaque.
const RESULT_FILE_METADATA = { 'scagent-result-file': 'return' };

const MAX_INLINE_BYTES = 32 << 10;

// Each bridge and each submission is a child process. Beyond MAX_BRIDGES, calls for further workers use submit. Beyond
// MAX_SUBMISSIONS, submissions wait.
const MAX_BRIDGES = 16;
const MAX_SUBMISSIONS = 64;

/** @param {number} [ms] */
const duration = (ms) => (ms === undefined ? undefined : `${ms}ms`);

/** @param {object} [values] */
const pairs = (values = {}) => Object.entries(values).map(([name, value]) => `${name}=${value}`);

/**
 * Returns a search path whose first `node` is the running one.
 * @param {string} [searchPath]
 */
function withOwnNode(searchPath = '') {
  const own = path.dirname(process.execPath);
  const first = searchPath.split(path.delimiter).find((dir) => fs.existsSync(path.join(dir, 'node')));
  return first === own ? searchPath : [own, searchPath].filter(Boolean).join(path.delimiter);
}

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
  #furtherFlags;

  /** @type {Set<Child>} */
  #children = new Set();
  /** @type {Map<string | undefined, Bridge>} by worker; the key undefined means any worker */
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
    this.#furtherFlags = config.flags ?? [];

    const { setup = true } = config;
    this.#project = setup === true ? projectSetup(cleanup) : { line: setup || undefined, inputs: [] };
  }

  /**
   * @param {ApiTarget} target
   * @param {EncodedTask} task
   * @returns {AsyncGenerator<Answer>} an answer's file is removed when the generator resumes
   */
  async *run(target, task) {
    if (task.type !== 'function') {
      const json = commandForSentScript(task, this.#config.inputs) ?? task.json;
      yield* this.#submit([...flags(target), ...this.#flags(task.type)], json);
      return;
    }

    /** @type {Record<string, string>} */
    const files = {};
    try {
      if (Buffer.byteLength(task.json) > MAX_INLINE_BYTES) files[CALL_FILE] = this.#cleanup.write(task.json);
      if (task.chunks) {
        files[BYTES_FILE] = this.#cleanup.newPath();
        writeChunks(files[BYTES_FILE], task.chunks.splice(0)); // frees the copies while the call waits
      }

      const args = files[CALL_FILE] ? [] : [JSON.parse(task.json)];
      const bridge = this.#bridgeFor(target);
      const answers = bridge ? [await bridge.call({ args, files })] : this.#submitCall(target, args, files);
      for await (const answer of answers) {
        try {
          yield answer;
        } finally {
          if (answer.file) fs.rmSync(answer.file, { force: true });
        }
      }
    } finally {
      for (const file of Object.values(files)) fs.rmSync(file, { force: true });
    }
  }

  /**
   * Ends a worker's bridge, so that later calls check again whether the worker accepts tasks.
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
    if (type === 'github') return common; // a repository doesn't use this project's setup or inputs

    const { line, inputs } = this.#project;
    const setupInputs = [...inputs, ...(config.setupInputs ?? [])];
    const setup = line ? { setup: line, 'setup-in': setupInputs } : { in: setupInputs };
    return [...common, ...flags(setup), ...flags({ in: config.inputs })];
  }

  /** @param {string[]} args */
  #start(args) {
    if (this.#isClosed) throw new ScagentError('closed', 'The master has been closed.');

    /** @type {NodeJS.ProcessEnv} */
    const env = { ...process.env, ...this.#api.env };
    if (this.#config.image === 'mine') env.PATH = withOwnNode(env.PATH);

    const child = new Child(args, { env });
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
      const callee = flags({ node: `${CALL_MODULE}:call`, in: CALL_INPUT, on, results: this.#cleanup.dir });
      const own = [...callee, ...this.#flags('function')];
      const child = this.#start(['calls', ...own, ...this.#furtherFlags]);
      this.#bridges.set(worker, new Bridge(child, own, this.#onNotice));
    }
    return this.#bridges.get(worker);
  }

  /**
   * @param {ApiTarget} target
   * @param {unknown[]} args
   * @param {Record<string, string>} files paths by their names in the work directory
   */
  #submitCall(target, args, files) {
    const callee = { file: 'call.cjs', own_inputs: Object.keys(files) };
    const inputs = [CALL_INPUT];
    for (const [name, file] of Object.entries(files)) inputs.push(`${file}:${name}`);

    const task = { kind: 'node', name: 'call', callee, args, metadata: RESULT_FILE_METADATA };
    return this.#submit([...flags({ ...target, in: inputs }), ...this.#flags('function')], JSON.stringify({ task }));
  }

  /**
   * Converts a task's status to an Answer, and downloads its result file if it has one.
   * @param {any} status a line of `scagent submit -json`
   * @returns {Promise<Answer>}
   */
  async #receive(status) {
    const answer = answerOf(status);
    if (answer.error || status.kind !== 'node' || !status.outputs?.length) return answer;

    answer.file = this.#cleanup.newPath();
    await this.#api.moveOutput(status.id, answer.file).catch((error) => {
      answer.error = { reason: 'lost', message: `Can't download the result: ${error.message}` };
    });
    return answer;
  }

  /**
   * @param {string[]} args
   * @param {string} json the task object
   */
  async *#submit(args, json) {
    checkSubmitFlags(this.#furtherFlags);
    if (this.#submissions++ >= MAX_SUBMISSIONS) await new Promise((resolve) => this.#waiting.push(resolve));

    try {
      const child = this.#start(['submit', '-json', '-task=-', ...args, ...this.#furtherFlags]);
      this.#cleanup.watch(child.process);
      child.process.stdin.end(json);

      const statuses = [];
      for await (const status of child.values()) {
        statuses.push(status);
        yield await this.#receive(status);
      }

      if ((await child.ended) === 0) {
        for (const text of child.messages()) this.#onNotice(text); // for example, that workers were skipped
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
