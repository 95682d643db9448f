// The watcher process of a Cleanup. When its stdin closes, it stops the listed processes that are still running, and removes the
// directory.
'use strict';

const fs = require('node:fs');
const { createInterface } = require('node:readline');

/** @param {string} dir */
async function watchParent(dir) {
  const running = new Set();
  for await (const line of createInterface({ input: process.stdin })) {
    const [event, pid] = line.split(' ');
    if (event === 'started') running.add(Number(pid));
    else running.delete(Number(pid));
  }

  for (const pid of running) {
    try {
      process.kill(pid);
    } catch {
      // It has ended meanwhile.
    }
  }
  fs.rmSync(dir, { recursive: true, force: true });
}

watchParent(process.argv[2]);
