const { spawnSync } = require('node:child_process');
const { writeFileSync } = require('node:fs');
const { setTimeout } = require('node:timers/promises');

let calls = 0;
writeFileSync('loaded', '');

module.exports = {
  count: () => ++calls,
  run: (code) => eval(code),
  shell: (line) => spawnSync(line, { shell: true, stdio: 'inherit' }).status,
  later: (a, b) => setTimeout(1, a + b),
  fail() {
    throw new TypeError('no luck');
  },
};
