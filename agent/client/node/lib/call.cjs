// Travels to the workers, where it calls functions by their source. It can require no other file of this package.
'use strict';

const fs = require('node:fs');

/** Precedes an exception as JSON in standard error. The task itself must fail, so that it is retried and listed as failed. */
const EXCEPTION_MARK = 'scagent-exception: ';
/** Contains a call that is too large for the arguments of a task. */
const CALL_FILE = 'scagent-call.json';

/**
 * Names a value that JSON would lose silently.
 * @param {unknown} value
 */
function lossyPart(value) {
  if (['function', 'symbol', 'bigint'].includes(typeof value)) return `a ${typeof value}`;
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (typeof value !== 'object' || value === null) return undefined;

  const type = Object.prototype.toString.call(value).slice('[object '.length, -1);
  return type === 'Object' || type === 'Array' ? undefined : `an object of the type ${type}`;
}

/**
 * @param {unknown} value
 * @param {string} subject names the value in an error
 */
function toJSON(value, subject) {
  try {
    return JSON.stringify(value, function (key, part) {
      const lossy = Buffer.isBuffer(this[key]) ? 'a Buffer' : lossyPart(part); // toJSON has already converted part
      if (lossy) throw new TypeError(`found ${lossy}`);
      return part;
    });
  } catch (cause) {
    const reason = /** @type {Error} */ (cause).message.split('\n')[0];
    throw new TypeError(`${subject} cannot travel as JSON: ${reason}`, { cause });
  }
}

/**
 * Parses the source of a function or a method, without running any of it.
 * @param {string} source
 */
function compile(source) {
  const parse = (/** @type {string} */ expression) => new Function('require', '__dirname', `return ${expression}`);
  try {
    return parse(`(${source}\n)`);
  } catch {
    return parse(`Object.values({${source}\n})[0]`);
  }
}

/** @param {any} thrown */
function describe(thrown) {
  const isPlain = (/** @type {unknown} */ value) => ['string', 'number', 'boolean'].includes(typeof value);
  const properties = typeof thrown === 'object' ? Object.entries(thrown ?? {}).filter(([, value]) => isPlain(value)) : [];

  return { ...Object.fromEntries(properties), name: thrown?.name, message: String(thrown?.message ?? thrown), stack: thrown?.stack };
}

/**
 * Returns the value in an object, which keeps undefined apart from null.
 * @param {{source: string, args: {value?: unknown}[]}} request
 */
async function call(request = JSON.parse(fs.readFileSync(CALL_FILE, 'utf8'))) {
  try {
    const f = compile(request.source)(require, __dirname);
    const value = await f(...request.args.map((arg) => arg.value));
    toJSON(value, 'the result');
    return { value };
  } catch (thrown) {
    process.stderr.write(`${EXCEPTION_MARK}${JSON.stringify(describe(thrown))}\n`);
    throw thrown;
  }
}

exports.CALL_FILE = CALL_FILE;
exports.EXCEPTION_MARK = EXCEPTION_MARK;
exports.call = call;
exports.compile = compile;
exports.toJSON = toJSON;
