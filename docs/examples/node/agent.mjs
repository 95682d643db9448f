// A client of the HTTP API of scagent. GET /v1/openapi.json describes all routes and fields.

import { execFileSync } from 'node:child_process';
import { createReadStream, readFileSync } from 'node:fs';
import http from 'node:http';
import { createInterface } from 'node:readline';
import { Readable, pipeline } from 'node:stream';
import { json } from 'node:stream/consumers';

/**
 * @typedef {Record<string, unknown>} Task
 * @typedef {{on?: string[], all?: boolean, where?: string}} Target
 * @typedef {{id: string, name: string, roles: string[], status: string, available: boolean}} Member
 * @typedef {{code: string, message: string}} ApiError
 * @typedef {{event: string, member?: Member}} Event
 * @typedef {object} Result
 * @property {number} index The number of the task in its list.
 * @property {string} worker
 * @property {string} state "done" is success.
 * @property {string} error
 * @property {number} exit_code
 * @property {string} [stdout]
 * @property {string} [stderr]
 * @property {unknown} result The value of a function.
 */

/** An error of the API, with its stable code. */
export class AgentError extends Error {
  /** @param {ApiError} error */
  constructor(error) {
    super(error.message);
    this.code = error.code;
  }
}

/**
 * Returns the options of requests to the agent at SCAGENT_ADDR, or else to the one that scagent finds.
 * @returns {http.RequestOptions}
 */
function findAgent() {
  const { SCAGENT_ADDR: addr, SCAGENT_TOKEN_FILE: tokenFile } = process.env;
  if (!addr) {
    const info = execFileSync('scagent', ['info', '-json'], { encoding: 'utf8', stdio: 'pipe' });
    return { socketPath: JSON.parse(info).socket };
  }
  if (addr.startsWith('unix://')) {
    return { socketPath: addr.slice('unix://'.length) };
  }

  const { hostname, port } = new URL(addr);
  const headers = tokenFile ? { Authorization: `Bearer ${readFileSync(tokenFile, 'utf8').trim()}` } : {};
  return { hostname: hostname.replace(/^\[|\]$/g, ''), port, headers };
}

/**
 * Yields the lines of an answer as they arrive, and closes it at the end.
 * @param {http.IncomingMessage} answer
 * @returns {AsyncGenerator<string>}
 */
async function* linesOf(answer) {
  try {
    yield* createInterface({ input: answer });
  } finally {
    answer.destroy();
  }
}

/**
 * Yields the results in the stream of a run.
 * @param {http.IncomingMessage} answer
 * @returns {AsyncGenerator<Result>}
 */
async function* resultsOf(answer) {
  for await (const line of linesOf(answer)) {
    if (line === '') continue; // written during long pauses

    const event = JSON.parse(line);
    if (event.type === 'error') throw new AgentError(event.error);
    if (event.type === 'result') yield event.result;
  }
}

/**
 * Yields the data of server-sent events.
 * @param {http.IncomingMessage} answer
 * @returns {AsyncGenerator<Event>}
 */
async function* eventsOf(answer) {
  for await (const line of linesOf(answer)) {
    if (line.startsWith('data: ')) yield JSON.parse(line.slice('data: '.length));
  }
}

export class Agent {
  #options = findAgent();

  /**
   * Sends a request. The answer may begin before the body has ended.
   * @param {string} method
   * @param {string} path
   * @param {Iterable<string> | Readable} [body]
   * @param {string} [type]
   * @returns {Promise<http.IncomingMessage>}
   */
  async request(method, path, body = [], type = 'application/json') {
    const headers = { ...this.#options.headers, 'Content-Type': type };

    /** @type {http.IncomingMessage} */
    const answer = await new Promise((resolve, reject) => {
      const request = http.request({ ...this.#options, method, path, headers, agent: false }, resolve);
      request.on('error', reject);
      pipeline(Readable.from(body), request, (error) => error && reject(error));
    });

    if (answer.statusCode !== 200) {
      const { error } = /** @type {{error: ApiError}} */ (await json(answer));
      throw new AgentError(error);
    }
    return answer;
  }

  /**
   * Sends a file, and returns the hash by which tasks name it.
   * @param {string | URL} file
   * @returns {Promise<string>}
   */
  async upload(file) {
    const answer = await this.request('PUT', '/v1/blobs', createReadStream(file), 'application/octet-stream');
    return /** @type {{blob: string}} */ (await json(answer)).blob;
  }

  /**
   * Runs a task on each worker of a target, and yields the results as they come.
   * @param {Target} target The empty object is any one worker.
   * @param {Task} task
   * @returns {AsyncGenerator<Result>}
   */
  async *run(target, task) {
    yield* resultsOf(await this.request('POST', '/v1/tasks?follow=1', [JSON.stringify({ task, target })]));
  }

  /**
   * Runs each task on one worker, and yields the results as they come. If the program ends, the tasks are cancelled.
   * @param {Task[]} tasks
   * @returns {AsyncGenerator<Result>}
   */
  async *runList(tasks) {
    const lines = [{ kept: true }, ...tasks].map((value) => `${JSON.stringify(value)}\n`);
    yield* resultsOf(await this.request('POST', '/v1/batches', lines, 'application/x-ndjson'));
  }

  /**
   * Sends an event, and returns the number of its receivers.
   * @param {Target} target
   * @param {string} event
   * @param {unknown} data
   * @returns {Promise<number>}
   */
  async send(target, event, data) {
    const answer = await this.request('POST', '/v1/events', [JSON.stringify({ event, data, target })]);
    return /** @type {{sent: number}} */ (await json(answer)).sent;
  }

  /**
   * Yields each worker that is available now, and then each that becomes available. A worker may come twice.
   * @returns {AsyncGenerator<Member>}
   */
  async *availableWorkers() {
    // The stream begins before the list is read, so that no worker is missed.
    const stream = await this.request('GET', '/v1/events?event=workerAvailable');
    try {
      const members = /** @type {Member[]} */ (await json(await this.request('GET', '/v1/members')));
      yield* members.filter((m) => m.roles.includes('worker') && m.status === 'alive' && m.available);

      for await (const { member } of eventsOf(stream)) {
        if (member) yield member;
      }
    } finally {
      stream.destroy();
    }
  }
}
