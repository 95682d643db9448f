// Encodes tasks, and decodes their results.
'use strict';

const path = require('node:path');

const { EXCEPTION_MARK, compile, pack, toJSON, unpack } = require('./call.cjs');
const { ScagentError } = require('./errors');

/** @import { Result, Task, TaskError } from '..' */
/** @typedef {{type: 'function' | 'file' | 'github', json: string, chunks?: Buffer[]}} EncodedTask */
/**
 * @typedef {object} Answer The outcome of a task, in the format that `scagent calls` prints.
 * @property {string} [worker]
 * @property {string} [worker_id]
 * @property {string} [stdout]
 * @property {string} [stderr]
 * @property {number} [code]
 * @property {object} [result]
 * @property {string} [file] the file with the result's binary values
 * @property {{reason: string, message: string}} [error]
 */

const ERROR_TYPES = [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];

/**
 * @param {Task} task
 * @param {unknown} [args] if given, replace the args of a task object
 * @returns {EncodedTask}
 */
function encodeTask(task, args) {
  if (typeof task === 'function') return encodeCall(task, args);

  switch (task?.type) {
    case 'function':
      return encodeCall(task.func, args ?? task.args);
    case 'file':
    case 'github':
      return { type: task.type, json: toJSON(args ? { ...task, args } : task, 'the task') };
    default:
      throw new TypeError('The task must be a function, or an object whose type is "file", "github" or "function".');
  }
}

/**
 * @param {Function | string} f
 * @param {unknown} args
 * @returns {EncodedTask}
 */
function encodeCall(f, args = []) {
  if (!f) throw new TypeError('A task of type "function" must have a "func" property.');
  if (!Array.isArray(args)) throw new TypeError("The function's arguments must be an array.");

  const source = String(f);
  try {
    compile(source);
  } catch (cause) {
    throw new TypeError("Can't send the function to a worker, because it is bound, built in or not valid CommonJS.", { cause });
  }

  const { json, chunks } = pack({ source, args: Array.from(args, (value) => ({ value })) }, 'an argument');
  return { type: 'function', json, chunks: chunks?.map((chunk) => Buffer.from(chunk)) }; // the caller may change the originals
}

/**
 * Returns a command task that runs the script in place, if a file task's script is already among the inputs. Otherwise returns
 * undefined. A second copy of the script would collide with the first, or wouldn't find the modules beside it.
 * @param {EncodedTask} task
 * @param {string[]} inputs
 */
function commandForSentScript(task, inputs = []) {
  const { fileName, args = [] } = JSON.parse(task.json);
  if (!/\.[cm]?js$/.test(fileName)) return undefined;

  const parts = path.relative('.', fileName).split(path.sep);
  const isSent = inputs.some((input) => ['.', parts[0]].includes(path.join(input, '.')));
  if (!isSent || parts[0] === '..') return undefined;

  return JSON.stringify({ task: { kind: 'command', argv: ['node', `./${parts.join('/')}`, ...args.map(String)] } });
}

/**
 * @param {string} line the exception as JSON, from call.cjs
 * @param {string} worker
 * @returns {TaskError | undefined}
 */
function decodeException(line, worker) {
  try {
    const { name = 'Error', message, stack, ...properties } = JSON.parse(line);
    const error = new (ERROR_TYPES.find((type) => type.name === name) ?? Error)(message);
    if (error.name !== name) error.name = name;
    error.stack = `${stack ?? error}\n    on the worker ${worker}`;
    return Object.assign(error, properties, { worker });
  } catch {
    return undefined; // the line was truncated, so the task's error message is used instead
  }
}

/**
 * @param {EncodedTask} task
 * @param {Answer} answer
 * @returns {Result}
 */
function decodeResult(task, { worker = '', stdout = '', stderr = '', code, result, file, error }) {
  const output = { worker, stdout, stderr };
  if (task.type !== 'function' && (!error || error.reason === 'exit')) return { ...output, code };
  if (!error) return { ...output, result: unpack(result, file)?.value };

  const mark = stderr.lastIndexOf(EXCEPTION_MARK);
  const exception = mark >= 0 && decodeException(stderr.slice(mark + EXCEPTION_MARK.length).split('\n')[0], worker);
  if (exception) return { ...output, stderr: stderr.slice(0, mark), error: exception };

  const failure = new ScagentError(error.reason, worker ? `${worker}: ${error.message}` : error.message);
  return { ...output, error: Object.assign(failure, { worker }) };
}

exports.commandForSentScript = commandForSentScript;
exports.decodeResult = decodeResult;
exports.encodeTask = encodeTask;
