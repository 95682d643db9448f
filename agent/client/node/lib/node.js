// The base class of masters, workers and trackers. It starts and stops their agent, and handles events and messages.
'use strict';

const { EventEmitter } = require('node:events');

const { openAgent } = require('./agent');
const { toJSON } = require('./call.cjs');
const { Cleanup } = require('./cleanup');
const { checkConfig } = require('./config');
const { ScagentError, splitHints } = require('./errors');
const { Members } = require('./members');
const { WORKERS, apiTarget } = require('./target');

/** @import { Agent } from './agent' */
/** @import { Api } from './api' */
/** @import { Config, Role } from './config' */

const DISCOVERY_MS = 3000;

/**
 * Messages can't use these event names, so that another host can't raise an error in this process. The agent reserves its own
 * event names.
 */
const LOCAL_EVENTS = new Set(['error', 'notice', 'newListener', 'removeListener']);

/**
 * Passes the promise's outcome to the callback, or returns the promise if there is no callback. If the callback throws, that is
 * an uncaught exception.
 * @param {Promise<unknown>} promise
 * @param {Function} [callback]
 * @returns {any}
 */
function deliver(promise, callback) {
  if (!callback) return promise;

  promise.then(
    (value) => process.nextTick(callback, null, value),
    (error) => process.nextTick(callback, error),
  );
}

/**
 * Throws unless the argument is a function or absent. A method calls it before it starts any work.
 * @param {unknown} callback
 */
function checkCallback(callback) {
  if (callback === undefined || callback === null || typeof callback === 'function') return;

  throw new TypeError(`The callback must be a function, not ${typeof callback}. Omit it to get a promise.`);
}

/**
 * Splits the arguments `[value], [callback]`, and checks the callback.
 * @param {any[]} rest
 * @returns {[any, Function | undefined]}
 */
function optionalAndCallback([first, second]) {
  checkCallback(second);
  return typeof first === 'function' && !second ? [undefined, first] : [first, second];
}

class PoolNode extends EventEmitter {
  #role;
  #started;
  /** @type {Agent | undefined} */
  #agent;
  /** @type {Promise<void> | undefined} */
  #discovered;
  /** @type {Promise<unknown>} */
  #lastInOrder = Promise.resolve();
  /** @type {Set<(error: unknown) => void>} the reject functions of the pending calls */
  #pending = new Set();
  /** @type {{reason: unknown, done: Promise<void>} | undefined} */
  #closing;

  /**
   * @param {Role} role
   * @param {Config} config
   */
  constructor(role, config) {
    super();
    checkConfig(role, config);

    this.#role = role;
    this._cleanup = new Cleanup();
    this._members = new Members((event, member) => this._memberChanged(event, member));
    this.#started = this.#start(config);
    this.#started.catch((error) => this.#fail(error));
  }

  /** @param {Function} [callback] */
  ready(callback) {
    return this._call(callback, async ({ id }) => this._members.find(id));
  }

  /** @param {Function} [callback] */
  workers(callback) {
    return this._call(callback, async () => {
      await this.#discovered;
      return this._members.workers();
    });
  }

  /** @param {Function} [callback] */
  close(callback) {
    checkCallback(callback);
    return deliver(this.#close(new ScagentError('closed', `The ${this.#role} has been closed.`)), callback);
  }

  /**
   * Runs a public method's work once the agent is up. If the node closes or fails, the call is rejected at once, even while the
   * work is still waiting.
   * @param {Function | undefined} callback
   * @param {(agent: Agent) => Promise<unknown>} work
   */
  _call(callback, work) {
    checkCallback(callback);

    const promise = new Promise((resolve, reject) => {
      this._checkOpen();
      this.#pending.add(reject);

      const outcome = this.#started.then(work).finally(() => this.#pending.delete(reject));
      outcome.then(resolve, reject);
    });
    return deliver(promise, callback);
  }

  /**
   * Like _call, but starts the work only after earlier _callInOrder calls have finished.
   * @param {Function | undefined} callback
   * @param {(agent: Agent) => Promise<unknown>} work
   */
  _callInOrder(callback, work) {
    return this._call(callback, (agent) => {
      const outcome = this.#lastInOrder.then(() => work(agent));
      this.#lastInOrder = outcome.catch(() => {});
      return outcome;
    });
  }

  _checkOpen() {
    if (this.#closing) throw this.#closing.reason;
  }

  /** @param {import('..').Target} target */
  async _resolve(target) {
    await this.#discovered;
    return apiTarget(target, () => this._members.workers());
  }

  /**
   * Sends a message.
   * @param {import('..').Target} to
   * @param {string} event
   * @param {unknown[]} rest [data], [callback]
   * @param {string} among a query that limits which members `to` can match, if `to` is a query too
   */
  _send(to, event, rest, among = WORKERS) {
    const [given, callback] = optionalAndCallback(rest);

    let data;
    try {
      if (LOCAL_EVENTS.has(event)) throw new TypeError(`The event name "${event}" is reserved. Choose another name.`);
      data = JSON.parse(toJSON(given ?? null, 'the data')); // a copy, because the caller may change it
    } catch (error) {
      return deliver(Promise.reject(error), callback);
    }

    return this._callInOrder(callback, async ({ api }) => {
      const target = await this._resolve(to);
      if (target.where) target.where = `(${target.where}) and ${among}`;

      this._checkOpen();
      return api.send(target, event, data);
    });
  }

  /**
   * Emits an event outside the current promise, so that an exception of a listener cannot disturb this node.
   * @param {string} event
   * @param {unknown[]} args
   */
  _emit(event, ...args) {
    if (!this.#closing) process.nextTick(() => this.emit(event, ...args));
  }

  /** @param {string} text */
  _notice(text) {
    if (this.listenerCount('notice') > 0) this._emit('notice', splitHints(text));
    else if (!this.#closing) console.error(`scagent: ${text.startsWith('note: ') ? '' : 'warning: '}${splitHints(text, 'scagent: ')}`);
  }

  /**
   * @param {string} event
   * @param {import('..').Member} member
   */
  _memberChanged(event, member) {
    const isThisNode = member.id === this.#agent?.id && event.startsWith(this.#role);
    if (!isThisNode) this._emit(event, member.name, member);
  }

  /** Stops the tasks that this node has sent. Only a master has any. */
  async _stopTasks() {}

  /** @param {Config} config */
  async #start(config) {
    const agent = await openAgent(this.#role, config, this._cleanup);
    this.#agent = agent;
    agent.child?.onLog((line) => {
      if (!line.startsWith('scagent: ')) this._notice(line);
    });

    const events = await this.#subscribe(agent.api);
    this.#follow(agent.api, events).catch((error) => this.#fail(error));

    if (agent.child && !config.local) this.#discovered = this._members.settle(DISCOVERY_MS);
    return agent;
  }

  /**
   * Subscribes to events, and then reads the member list. In this order, no change is missed.
   * @param {Api} api
   */
  async #subscribe(api) {
    const events = await api.events();
    this._members.replace(await api.request('GET', '/v1/members'));
    return events;
  }

  /**
   * @param {Api} api
   * @param {AsyncIterable<any>} events
   */
  async #follow(api, events) {
    for (;;) {
      for await (const event of events) {
        if (event.event === 'missed') this._members.replace(await api.request('GET', '/v1/members'));
        this.#dispatch(event);
      }
      if (this.#closing) return;

      // The agent also disconnects a process that was too busy to read, so subscribe again. That fails if the agent has stopped.
      events = await this.#subscribe(api);
      this._emit('missed');
    }
  }

  /** @param {any} event an Event of the HTTP API */
  #dispatch({ event, member, task, data, from, from_id: id }) {
    const sender = () => this._members.find(id) ?? { id, name: from };

    if (member) {
      this._members.update(member);
    } else if (task) {
      if (event === 'taskReceived' && this.#role === 'worker') this._emit(event, sender(), task);
    } else if (event === 'missed') {
      this._emit(event);
    } else if (!LOCAL_EVENTS.has(event)) {
      this._emit(event, data, sender());
    }
  }

  /** @param {unknown} error */
  #fail(error) {
    if (this.#closing) return;

    if (this.#pending.size === 0 || this.listenerCount('error') > 0) this._emit('error', error);
    this.#close(error);
  }

  /** @param {unknown} reason */
  #close(reason) {
    this.#closing ??= { reason, done: this.#release() };
    for (const reject of this.#pending) reject(reason);
    return this.#closing.done;
  }

  async #release() {
    await this.#started.catch(() => {}); // #fail has reported it
    await this._stopTasks();

    this.#agent?.api.close();
    await this.#agent?.child?.stop();
    this._cleanup.close();
  }
}

/** @type {typeof import('..').createTracker} */
const createTracker = (config = {}) => new PoolNode('tracker', config);

exports.PoolNode = PoolNode;
exports.createTracker = createTracker;
exports.deliver = deliver;
exports.optionalAndCallback = optionalAndCallback;
