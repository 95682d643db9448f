// Talks to the bridge: a `scagent calls` child process, which runs any number of calls as one job.
'use strict';

const { ScagentError } = require('./errors');

/** @import { Answer } from './task' */

/** A bridge ends its job after being idle for this long. The processes on the workers keep running, for the next job to reuse. */
const IDLE_MS = 5000;

class Bridge {
  acceptsCalls = true;

  #child;
  #ownFlags;
  #nextId = 0;
  /** @type {Map<number, {resolve: (answer: Answer) => void, reject: (error: unknown) => void}>} */
  #open = new Map();
  #idle = setTimeout(() => this.#open.size === 0 && this.end(), IDLE_MS).unref();

  /**
   * @param {import('./program').Child} child
   * @param {string[]} ownFlags the child's flags that come from this package and not the user, as -NAME=VALUE
   * @param {(text: string) => void} onNotice
   */
  constructor(child, ownFlags, onNotice) {
    this.#child = child;
    this.#ownFlags = ownFlags;
    this.#read(onNotice).catch((error) => this.#fail(error));
  }

  /**
   * @param {{args: unknown[], files?: Record<string, string>}} call
   * @returns {Promise<Answer>}
   */
  async call(call) {
    const id = this.#nextId++;
    this.#write({ id, ...call });
    const answer = await new Promise((resolve, reject) => this.#open.set(id, { resolve, reject }));

    if (this.acceptsCalls) {
      for (const file of Object.values(call.files ?? {})) this.#write({ forget: file });
    }
    return answer;
  }

  /** Stops accepting calls. The child exits once the pending calls have finished. */
  end() {
    if (this.acceptsCalls) this.#write({ end: true });
    this.acceptsCalls = false;
  }

  /** @param {object} message */
  #write(message) {
    this.#child.process.stdin.write(`${JSON.stringify(message)}\n`);
  }

  /** @param {(text: string) => void} onNotice */
  async #read(onNotice) {
    for await (const message of this.#child.values()) {
      if (message.id !== undefined) {
        this.#open.get(message.id)?.resolve(message);
        this.#open.delete(message.id);
        this.#idle.refresh();
      } else if (message.error) {
        this.#fail(this.#errorOf(message.error));
      } else if (message.notice) {
        onNotice(message.notice);
      }
    }
    this.#fail(await this.#child.failure('lost'));
  }

  /**
   * Converts a fatal message to an error. If an unknown flag came from this package and not the user, the binary is too old.
   * @param {{reason: string, message: string}} fatal
   */
  #errorOf({ reason, message }) {
    const unknown = /^unknown flag (-[\w-]+)/.exec(message)?.[1];
    const isOwn = this.#ownFlags.some((flag) => flag.split('=')[0] === unknown);
    return isOwn ? this.#child.tooOld() : new ScagentError(reason, message);
  }

  /** @param {unknown} error */
  #fail(error) {
    this.acceptsCalls = false;
    clearTimeout(this.#idle);
    this.#child.stop();

    for (const { reject } of this.#open.values()) reject(error);
    this.#open.clear();
  }
}

exports.Bridge = Bridge;
