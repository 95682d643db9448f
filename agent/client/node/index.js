'use strict';

const { ScagentError } = require('./lib/errors');
const { createMaster } = require('./lib/master');
const { createTracker } = require('./lib/node');
const { createWorker } = require('./lib/worker');

module.exports = { createMaster, createWorker, createTracker, ScagentError };
