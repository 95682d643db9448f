// Removes temporary files and stops commands when their Node.js process has ended, even by SIGKILL.
'use strict';

const { spawn } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');

/** Owns a temporary directory and a set of child processes. A watcher process cleans both up if this process dies. */
class Cleanup {
  #dir = fs.mkdtempSync(path.join(os.tmpdir(), 'scagent-node-'));
  #watcher = spawn(process.execPath, [require.resolve('./watcher'), this.#dir], {
    stdio: ['pipe', 'ignore', 'ignore'],
    env: { ...process.env, NODE_OPTIONS: '' },
    detached: true,
    windowsHide: true,
  });
  #files = 0;

  constructor() {
    // Ignore errors from the watcher. Without it, close still removes the directory.
    this.#watcher.on('error', () => {});
    this.#watcher.stdin.on('error', () => {});
  }

  get dir() {
    return this.#dir;
  }

  /** Returns an unused path in the directory. */
  newPath() {
    return path.join(this.#dir, String(this.#files++));
  }

  /** @param {string} content written to a new file, whose path is returned */
  write(content) {
    const file = this.newPath();
    fs.writeFileSync(file, content);
    return file;
  }

  /** @param {import('node:child_process').ChildProcess} child */
  watch(child) {
    if (!child.pid) return;

    this.#watcher.stdin.write(`started ${child.pid}\n`);
    child.on('exit', () => this.#watcher.stdin.write(`ended ${child.pid}\n`));
  }

  close() {
    this.#watcher.stdin.end();
    fs.rmSync(this.#dir, { recursive: true, force: true });
  }
}

exports.Cleanup = Cleanup;
