// Serves the calls of a scagent worker. doc.go describes the protocol.
'use strict';

// This block keeps the names below from becoming globals, as they would in a script read from standard input.
{
  const fs = require('node:fs');
  const net = require('node:net');
  const { createRequire } = require('node:module');
  const { pathToFileURL } = require('node:url');
  const { inspect } = require('node:util');

  const READY = 'scagent: this process serves calls\n';
  const HEAD_BYTES = 5;
  const RESULT_FRAME = 5;
  const USAGE_FRAME = 6;

  // Values of tasks.Code and tasks.Encoding, and tasks.MaxCalleeValueBytes.
  const OK = 0;
  const FAILED = 7;
  const SETUP_FAILED = 20;
  const JSON_ENCODING = 1;
  const MAX_VALUE_BYTES = 256 << 20;
  const MAX_TEXT_BYTES = 4096;

  // On Linux, a process inherits its peak memory figure from the agent, so its own peak is known only if it is higher.
  const INHERITED_PEAK = process.resourceUsage().maxRSS;

  /** A failure that is reported without a stack trace. */
  class Failure extends Error {
    /** @param {string} text */
    constructor(text, code = FAILED) {
      super(text);
      this.code = code;
    }
  }

  /** The user's file, loaded once, whose functions the calls run. */
  class Callee {
    file = '';
    directory = '';
    /** @type {any} */
    exports;
    /** @type {string[]} the names of the environment variables set for the last call */
    variables = [];

    /** @param {string[]} fields */
    async load([path = '', file = '', wanted]) {
      const version = process.versions.node;
      if (wanted && !`${version}.`.startsWith(`${wanted}.`)) {
        throw new Failure(`is ${version}`, SETUP_FAILED);
      }
      if (!fs.existsSync(path)) {
        throw new Failure(`${file}: no such file in the work directory`);
      }

      const namespace = await import(pathToFileURL(path).href);
      const commonJS = createRequire(path).cache[fs.realpathSync(path)];
      this.exports = commonJS ? commonJS.exports : namespace;
      this.file = file;
      this.directory = process.cwd();
    }

    /** @param {string[]} fields */
    call([name, args = '', ...entries]) {
      this.setVariables(entries);
      if (process.cwd() !== this.directory) {
        process.chdir(this.directory);
      }
      return this.find(name || 'default').apply(this.exports, JSON.parse(args));
    }

    /** @param {string[]} entries */
    setVariables(entries) {
      const names = [];
      for (const entry of entries) {
        const name = entry.slice(0, entry.indexOf('='));
        process.env[name] = entry.slice(name.length + 1);
        names.push(name);
      }

      for (const name of this.variables) {
        if (!names.includes(name)) {
          delete process.env[name];
        }
      }
      this.variables = names;
    }

    /**
     * @param {string} name
     * @returns {Function}
     */
    find(name) {
      const whole = name === 'default' ? this.exports : undefined;
      const found = this.exports?.[name] ?? whole;
      if (typeof found === 'function') {
        return found;
      }

      const wanted = name === 'default' ? 'default function' : `function ${name}`;
      const names = Object.keys(this.exports ?? {}).join(', ');
      throw new Failure(`${this.file} exports no ${wanted}; it exports ${names || 'no names'}`);
    }
  }

  /**
   * Rejects the collections that JSON.stringify would turn into empty objects.
   * @param {string} _name
   * @param {unknown} value
   */
  function rejectCollection(_name, value) {
    if (value instanceof Map || value instanceof Set) {
      throw new TypeError(`it contains a ${value.constructor.name}; hint: return an object or an array`);
    }
    return value;
  }

  /**
   * Returns the body of the result frame for a return value, as a list of buffers.
   * @param {unknown} value
   */
  function success(value) {
    let text;
    try {
      text = JSON.stringify(value ?? null, rejectCollection);
    } catch (error) {
      throw new Failure(`the result is not JSON: ${firstLine(error)}`);
    }
    if (text === undefined) {
      throw new Failure(`the result is not JSON: it is a ${typeof value}`);
    }

    const data = Buffer.from(text);
    if (data.length > MAX_VALUE_BYTES) {
      throw new Failure('the result exceeds 256 MiB; hint: return it as a file');
    }
    return [Buffer.from([OK, JSON_ENCODING, 0, 0, 0]), data];
  }

  /**
   * Prints the stack of the task's own code, and returns the body of the result frame for an error.
   * @param {unknown} error
   */
  function failure(error, uncaught = false) {
    const known = error instanceof Failure;
    if (!known) {
      const stack = inspect(error).replace(/\n +at .*(\[stdin\]|node:[\w/]+):\d+:\d+\)?/g, '');
      process.stderr.write(`${stack}\n`);
    }

    const text = Buffer.from(known ? error.message : firstLine(error) + hint(error, uncaught)).subarray(0, MAX_TEXT_BYTES);
    const length = [(text.length & 0x7f) | 0x80, text.length >> 7]; // a varint
    return [Buffer.from([known ? error.code : FAILED, 0, 0, Number(uncaught), ...length]), text];
  }

  /**
   * @param {unknown} error
   * @param {boolean} uncaught
   */
  function hint(error, uncaught) {
    if (uncaught) {
      return ' (uncaught; a timer or promise of an earlier call may have thrown it)';
    }
    return /MODULE_NOT_FOUND$/.test(Object(error).code) ? '; hint: upload it with -in, or install it with -setup' : '';
  }

  /** @param {unknown} error */
  function firstLine(error) {
    const text = error instanceof Error ? String(error) : inspect(error, { breakLength: Infinity });
    return text.replace(/\n.*/s, '');
  }

  function usage() {
    const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
    const body = Buffer.allocUnsafe(24);
    body.writeBigInt64BE(BigInt(userCPUTime), 0);
    body.writeBigInt64BE(BigInt(systemCPUTime), 8);
    body.writeBigInt64BE(BigInt(maxRSS > INHERITED_PEAK ? maxRSS * 1024 : 0), 16);
    return body;
  }

  /**
   * @param {number} kind
   * @param {Buffer[]} parts
   */
  function frame(kind, parts) {
    const head = Buffer.allocUnsafe(HEAD_BYTES);
    head.writeUInt8(kind);
    head.writeUInt32BE(parts.reduce((sum, part) => sum + part.length, 0), 1);
    return [head, ...parts];
  }

  /** @param {string} name */
  function openPipe(name = '') {
    return process.platform === 'win32' ? fs.openSync(name, 'r+') : Number(name);
  }

  /** Reads calls from the agent's pipe and writes their results. The agent sends the next call only after it has the last result. */
  class Server {
    calls = new net.Socket({ fd: openPipe(process.argv.at(-2)), readable: true, writable: false });
    answers = openPipe(process.argv.at(-1));
    callee = new Callee();
    received = Buffer.alloc(0);
    busy = false;

    start() {
      this.calls.on('data', (/** @type {Buffer} */ chunk) => this.receive(chunk));
      this.calls.on('close', () => process.exit(0));
      process.on('beforeExit', () => this.abort(new Failure('a promise will never settle: nothing is left to wait for')));
      process.on('uncaughtException', (error) => {
        if (process.listenerCount('uncaughtException') === 1) {
          this.abort(error);
        }
      });

      fs.writeFileSync(this.answers, READY);
    }

    /** @param {Buffer} chunk */
    receive(chunk) {
      const data = Buffer.concat([this.received, chunk]);
      if (data.length < HEAD_BYTES || data.length < HEAD_BYTES + data.readUInt32BE(1)) {
        this.received = data;
        return;
      }

      this.received = Buffer.alloc(0);
      this.serve(data.toString('utf8', HEAD_BYTES).split('\0'));
    }

    /** @param {string[]} fields */
    async serve(fields) {
      this.busy = true;
      this.calls.unref(); // so that beforeExit reveals a promise that nothing can settle

      let result;
      try {
        result = success(await (this.callee.file ? this.callee.call(fields) : this.callee.load(fields)));
      } catch (error) {
        result = failure(error);
      }

      // Answer on the next turn, so that Node.js first reports any rejections that this call left unhandled.
      setImmediate(() => this.answer(result));
    }

    /** @param {Buffer[]} result */
    answer(result) {
      this.busy = false;
      this.calls.ref();
      fs.writeFileSync(this.answers, Buffer.concat([...frame(USAGE_FRAME, [usage()]), ...frame(RESULT_FRAME, result)]));
    }

    /**
     * Fails the current call, and ends the process.
     * @param {unknown} error
     */
    abort(error) {
      if (this.busy) {
        this.answer(failure(error, true));
      }
      process.exit(1);
    }
  }

  // Make writes blocking, because a call's output must be in the pipes before its result. Node.js has no public API for that.
  for (const stream of [process.stdout, process.stderr]) {
    Reflect.get(stream, '_handle')?.setBlocking?.(true);
  }

  // Remove these globals, because modules test for them to tell whether they are CommonJS or ES modules.
  for (const name of ['require', 'module', 'exports', '__filename', '__dirname']) {
    Reflect.deleteProperty(globalThis, name);
  }

  new Server().start();
  process.argv.splice(2);
}
