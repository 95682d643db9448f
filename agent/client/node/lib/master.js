// A node that sends tasks. index.d.ts documents its methods.
'use strict';

const { ScagentError } = require('./errors');
const { PoolNode, deliver, optionalAndCallback } = require('./node');
const { Submitter } = require('./submitter');
const { WORKERS, isSeveral } = require('./target');
const { decodeResult, encodeTask } = require('./task');

/** @import { MasterConfig, Member, Result, Target, Task } from '..' */

class Master extends PoolNode {
  #config;
  /** @type {Submitter | undefined} */
  #submitter;

  /** @param {MasterConfig} config */
  constructor(config) {
    super('master', config);
    this.#config = { ...config };
  }

  /**
   * @param {Target | undefined} to
   * @param {Task} task
   * @param {unknown[]} rest
   */
  sendTaskTo(to, task, ...rest) {
    const [args, callback] = optionalAndCallback(rest);

    let encoded;
    try {
      encoded = encodeTask(task, args); // encode now, as the caller may change the arguments
    } catch (error) {
      return deliver(Promise.reject(error), callback);
    }

    return this._call(callback, async ({ api }) => {
      const target = to === undefined || to === null ? {} : await this._resolve(to);
      if (target.on?.length === 0) throw new ScagentError('no_match', 'No worker matches the target.');

      const results = await this.#run(api, target, task, encoded);
      const error = results.find((result) => result.error)?.error;
      if (error) throw Object.defineProperty(error, 'results', { value: results });

      const values = encoded.type === 'function' ? results.map(({ result }) => result) : results;
      return isSeveral(to) ? values : values[0];
    });
  }

  /**
   * @param {Task} task
   * @param {unknown[]} rest
   */
  sendTaskToAll(task, ...rest) {
    return this.sendTaskTo(WORKERS, task, ...rest);
  }

  /**
   * @param {Target} worker
   * @param {Task} task
   * @param {unknown[]} rest
   */
  taskWorker(worker, task, ...rest) {
    const [args, callback] = optionalAndCallback(rest);
    if (!callback) return this.sendTaskTo(worker, task, args);

    /** @type {import('..').Callback<unknown>} */
    const withBody = (error, value) => callback(error, value, value);
    return this.sendTaskTo(worker, task, args, withBody);
  }

  /**
   * @param {any} to
   * @param {Task | string} taskOrEvent
   * @param {unknown[]} rest
   */
  sendTo(to, taskOrEvent, ...rest) {
    if (typeof taskOrEvent === 'string') return this.msgTo(to, taskOrEvent, ...rest);
    return this.sendTaskTo(to, taskOrEvent, ...rest);
  }

  /**
   * @param {Target} to
   * @param {string} event
   * @param {unknown[]} rest
   */
  msgTo(to, event, ...rest) {
    return this._send(to, event, rest);
  }

  /**
   * @param {string} event
   * @param {unknown[]} rest
   */
  msgToAll(event, ...rest) {
    return this._send(WORKERS, event, rest);
  }

  /**
   * @param {string} event
   * @param {Member} member
   */
  _memberChanged(event, member) {
    if (event === 'workerUnavailable') this.#submitter?.forget(member);
    super._memberChanged(event, member);
  }

  async _stopTasks() {
    await this.#submitter?.close();
  }

  /**
   * Runs a task, and emits workerTaskComplete for each result. Returns the results in the order of the target's list, or else
   * sorted by worker name.
   * @param {import('./api').Api} api
   * @param {import('./target').ApiTarget} target
   * @param {Task} task
   * @param {import('./task').EncodedTask} encoded
   */
  async #run(api, target, task, encoded) {
    this._checkOpen();
    this.#submitter ??= new Submitter(this.#config, api, this._cleanup, (text) => this._notice(text));

    /** @type {{position: number, result: Result}[]} */
    const ended = [];
    for await (const answer of this.#submitter.run(target, encoded)) {
      const result = decodeResult(encoded, answer);
      if (encoded.type === 'function') printOutput(result);

      const id = answer.worker_id ?? target.on?.[0] ?? result.worker;
      const worker = this._members.find(id) ?? { id, name: result.worker };
      queueMicrotask(() => this.emit('workerTaskComplete', worker, { ...result, task })); // fires before the call resolves

      const position = target.on?.findIndex((word) => word === worker.id || word === worker.name) ?? 0;
      ended.push({ position, result });
    }

    ended.sort((a, b) => a.position - b.position || a.result.worker.localeCompare(b.result.worker));
    return ended.map(({ result }) => result);
  }
}

/** @param {Result} result */
function printOutput({ stdout, stderr }) {
  if (stdout) process.stdout.write(stdout);
  if (stderr) process.stderr.write(stderr);
}

/** @type {typeof import('..').createMaster} */
const createMaster = (config = {}) => new Master(config);

exports.createMaster = createMaster;
