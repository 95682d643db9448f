// Finds and starts the scagent binary.
'use strict';

const { spawn } = require('node:child_process');

const { ScagentError } = require('./errors');
const { linesOf, onLines } = require('./lines');

const KEPT_STDERR_CHARS = 8192;
const KILL_AFTER_MS = 20_000; // longer than an agent takes to drain

function findProgram() {
  if (process.env.SCAGENT_PROGRAM) return process.env.SCAGENT_PROGRAM;

  const file = process.platform === 'win32' ? 'scagent.exe' : 'scagent';
  try {
    return require.resolve(`scagent-${process.platform}-${process.arch}/bin/${file}`);
  } catch {
    return file; // the package with the binary is optional, so fall back to PATH
  }
}

/**
 * Returns a flag for each defined value, and for each element of an array.
 * @param {Record<string, unknown>} values
 */
function flags(values) {
  return Object.entries(values).flatMap(([name, value]) => [value ?? []].flat().map((each) => `-${name}=${each}`));
}

/** A running scagent command that prints one JSON value per line. */
class Child {
  #stderr = '';
  /** @type {Error | undefined} */
  #spawnError;

  /**
   * @param {string[]} args
   * @param {{env?: NodeJS.ProcessEnv}} [options]
   */
  constructor(args, options) {
    this.command = args[0];

    // A separate process group keeps Ctrl-C from reaching the child, because the user's program may want to handle it.
    this.process = spawn(findProgram(), args, { ...options, detached: process.platform !== 'win32', windowsHide: true });
    this.process.on('error', (error) => (this.#spawnError = error));
    this.process.stdin.on('error', () => {}); // reported when the child exits
    this.process.stderr.setEncoding('utf8').on('data', (text) => {
      this.#stderr = (this.#stderr + text).slice(-KEPT_STDERR_CHARS);
    });

    /** @type {Promise<number | string | null>} the exit status or the signal */
    this.ended = new Promise((resolve) => this.process.on('close', (status, signal) => resolve(signal ?? status)));
  }

  /** @returns {AsyncGenerator<any>} */
  async *values() {
    for await (const line of linesOf(this.process.stdout)) {
      if (line.startsWith('{')) yield JSON.parse(line);
    }
  }

  /** @param {(line: string) => void} listener gets each line of standard error */
  onLog(listener) {
    onLines(this.process.stderr, listener);
  }

  /** Returns the latest messages of scagent itself. Each includes its hints and notes, in the form that splitHints reads. */
  messages() {
    const lines = this.#stderr.match(/(?<=^scagent( \w+)?: )[^\n]*/gm) ?? [];
    const joined = lines.join('\n').replace(/\n(?=hint: |note: )/g, '; ');
    return joined.replace(/^(error|warning): /gm, '').match(/[^\n]+/g) ?? [];
  }

  /** Closes the child's stdin, which stops an agent or a bridge, and waits for it to exit. */
  async stop() {
    this.process.stdin.end();

    const timer = setTimeout(() => this.process.kill('SIGKILL'), KILL_AFTER_MS);
    await this.ended;
    clearTimeout(timer);
  }

  /** Returns the error for a scagent binary that lacks a command or a flag that this package needs. */
  tooOld() {
    return new ScagentError('too_old', `The scagent binary (${this.process.spawnfile}) is too old for this package. Upgrade it.`);
  }

  /**
   * Waits for the child to exit, and returns an error that explains why it did.
   * @param {string} code
   */
  async failure(code) {
    const status = await this.ended;

    if (this.#spawnError) {
      const remedy = 'Install it in PATH, or set SCAGENT_PROGRAM to its path.';
      return new ScagentError('no_program', `Can't start the scagent binary (${this.#spawnError.message}). ${remedy}`);
    }
    if (/^scagent( \w+)?: (error: )?unknown (flag|command)/.test(this.#stderr)) return this.tooOld();

    const explanation = typeof status === 'number' ? this.messages().at(-1) : undefined;
    const end = typeof status === 'number' ? `exited with status ${status}` : `was killed by ${status}`;
    return new ScagentError(code, explanation ?? `"scagent ${this.command}" ${end}.`);
  }
}

/**
 * Runs a short command, and returns its output.
 * @param {string[]} args
 * @param {string} code the error code to use if it fails
 */
async function run(args, code) {
  const child = new Child(args);
  let output = '';
  child.process.stdout.setEncoding('utf8').on('data', (text) => (output += text));

  await child.stop();
  if ((await child.ended) !== 0) throw await child.failure(code);
  return output;
}

exports.Child = Child;
exports.flags = flags;
exports.run = run;
