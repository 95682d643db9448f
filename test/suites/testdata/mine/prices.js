#!/usr/bin/env node
// A global package of npm.
const path = process.argv[2];

let data = require('node:fs').readFileSync(path);
if (path.endsWith('.gz')) {
  data = require('node:zlib').gunzipSync(data);
}

console.log(process.execPath);
for (const [name, price] of Object.entries(JSON.parse(data))) {
  console.log(name, price.toLocaleString('de-DE'));
}
