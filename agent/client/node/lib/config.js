// Checks the names and types of a node's options. The scagent binary checks their values.
'use strict';

const { checkFlags } = require('./flags');

/** @typedef {import('..').MasterConfig & import('..').WorkerConfig} Config */
/** @typedef {'master' | 'worker' | 'tracker'} Role */

const AGENT_OPTIONS = {
  tracker: 'object',
  data: 'any',
  port: 'number',
  bindTo: 'string',
  advertise: 'string',
  name: 'string',
  cluster: 'string',
  secretFile: 'string',
  open: 'boolean',
  insecure: 'boolean',
  multicast: 'boolean',
};

const OPTIONS = {
  tracker: AGENT_OPTIONS,
  worker: { ...AGENT_OPTIONS, slots: 'number', stateDir: 'string' },
  master: {
    ...AGENT_OPTIONS,
    addr: 'string',
    local: 'boolean',
    inputs: 'array',
    setup: 'string or boolean',
    setupInputs: 'array',
    image: 'string',
    env: 'object',
    need: 'object',
    retry: 'number',
    timeout: 'number',
    waitWorkers: 'number',
    flags: 'array',
  },
};

/** @param {unknown} value */
function typeOf(value) {
  if (value === null) return 'null';
  return Array.isArray(value) ? 'array' : typeof value;
}

/**
 * @param {object} config
 * @param {Record<string, string>} types
 */
function checkTypes(config, types) {
  if (typeOf(config) !== 'object') throw new TypeError(`The options must be an object, not ${typeOf(config)}.`);

  for (const [name, value] of Object.entries(config)) {
    const want = types[name];
    if (!want) throw new TypeError(`Unknown option "${name}". Valid options are: ${Object.keys(types).join(', ')}.`);
    if (value === undefined || want === 'any') continue;
    if (!want.includes(typeOf(value))) throw new TypeError(`The "${name}" option must be of type ${want}, not ${typeOf(value)}.`);
  }
}

/**
 * Returns the names of the options in config that require starting a new agent.
 * @param {Config} config
 */
function agentOptions(config) {
  const given = Object.entries(config).filter(([, value]) => value !== undefined);
  return given.map(([name]) => name).filter((name) => name in AGENT_OPTIONS);
}

/**
 * @param {Role} role
 * @param {Config} config
 */
function checkConfig(role, config) {
  checkTypes(config, OPTIONS[role]);
  checkFlags(config.flags);

  if (config.tracker) {
    checkTypes(config.tracker, { addr: 'string', port: 'number', bindTo: 'string' });
    if (!config.tracker.addr) throw new TypeError('The "tracker" option must have an "addr" property.');
  }

  const choices = [config.addr && 'addr', config.local && 'local', agentOptions(config)[0]].filter(Boolean);
  if (choices.length > 1) throw new TypeError(`The options "${choices.join('" and "')}" can't be used together.`);
}

exports.agentOptions = agentOptions;
exports.checkConfig = checkConfig;
