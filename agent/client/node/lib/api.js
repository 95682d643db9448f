// The HTTP API of an agent.
'use strict';

const fs = require('node:fs');
const http = require('node:http');
const { json } = require('node:stream/consumers');
const { pipeline } = require('node:stream/promises');

const { ScagentError } = require('./errors');
const { linesOf } = require('./lines');

const ANSWER_TIMEOUT_MS = 60_000;

class Api {
  #connections = new http.Agent();
  #url = 'http://agent';
  /** @type {string | undefined} */
  #socketPath;
  /** @type {Record<string, string>} */
  #headers = { 'Content-Type': 'application/json' };

  /**
   * @param {string} addr unix:///PATH or http://HOST:PORT
   * @param {string} [tokenFile] the file with the token, for an http address
   */
  constructor(addr, tokenFile) {
    this.addr = addr;
    /** The environment variables that make a scagent command use this agent. */
    this.env = { SCAGENT_ADDR: addr, SCAGENT_TOKEN_FILE: tokenFile };

    if (tokenFile) {
      this.#url = addr;
      this.#headers.Authorization = `Bearer ${fs.readFileSync(tokenFile, 'utf8').trim()}`;
    } else {
      this.#socketPath = addr.slice('unix://'.length);
    }
  }

  /**
   * @param {string} method
   * @param {string} route
   * @param {unknown} [body]
   * @returns {Promise<any>}
   */
  async request(method, route, body) {
    return json(await this.#open(method, route, body));
  }

  /**
   * Downloads a task's only output to a file, and deletes the agent's copy.
   * @param {string} id
   * @param {string} file
   */
  async moveOutput(id, file) {
    const { outputs: [output] } = await this.request('GET', `/v1/tasks/${id}`);
    if (output.blob) await pipeline(await this.#open('GET', `/v1/blobs/${output.blob}`), fs.createWriteStream(file));
    else fs.writeFileSync(file, output.content_base64, 'base64');

    await this.request('DELETE', `/v1/tasks/${id}/outputs`).catch(() => {}); // if this fails, the output expires with the job
  }

  /**
   * Sends an event, and returns the number of receivers. A failed delivery is an error only if the target lists members, not if
   * it is a query.
   * @param {import('./target').ApiTarget} target
   * @param {string} event
   * @param {unknown} data
   */
  async send(target, event, data) {
    if (target.on?.length === 0) return 0;

    /** @type {{sent: number, failed?: {name: string, error: string}[]}} */
    const { sent, failed = [] } = await this.request('POST', '/v1/events', { target, event, data }).catch((error) => {
      if (error.code === 'no_member' && target.where) return { sent: 0 };
      throw error;
    });
    if (failed.length === 0 || target.where) return sent;

    const reasons = failed.map(({ name, error }) => `${name}: ${error}`).join('\nor to ');
    throw new ScagentError('not_delivered', `Can't deliver the event "${event}" to ${reasons}`);
  }

  /** Subscribes to all events, and returns an iterator that ends when the agent stops. */
  async events() {
    const answer = await this.#open('GET', '/v1/events?event=**');
    answer.setTimeout(0);
    return this.#readEvents(linesOf(answer));
  }

  /** Returns the error for an agent that does not answer. */
  lost() {
    return new ScagentError('agent_lost', `The agent at ${this.addr} has stopped or isn't responding.`);
  }

  close() {
    this.#connections.destroy();
  }

  /**
   * @param {AsyncIterable<string>} lines
   * @returns {AsyncGenerator<any>}
   */
  async *#readEvents(lines) {
    try {
      for await (const line of lines) {
        if (line.startsWith('data: ')) yield JSON.parse(line.slice('data: '.length));
      }
    } catch {
      // Treat a broken stream like one that has ended.
    }
  }

  /**
   * @param {string} method
   * @param {string} route
   * @param {unknown} [body]
   */
  async #open(method, route, body) {
    const options = { method, agent: this.#connections, socketPath: this.#socketPath, headers: this.#headers };

    /** @type {http.IncomingMessage} */
    const answer = await new Promise((resolve, reject) => {
      const request = http.request(new URL(route, this.#url), options, resolve);
      request.setTimeout(ANSWER_TIMEOUT_MS, () => request.destroy());
      request.on('error', () => reject(this.lost()));
      request.end(JSON.stringify(body));
    });
    if (Number(answer.statusCode) < 400) return answer;

    const { error } = /** @type {any} */ (await json(answer));
    throw new ScagentError(error.code, error.message);
  }
}

exports.Api = Api;
