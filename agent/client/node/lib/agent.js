// Finds or starts the agent behind a node.
'use strict';

const { randomBytes } = require('node:crypto');
const net = require('node:net');
const os = require('node:os');

const { Api } = require('./api');
const { toJSON } = require('./call.cjs');
const { agentOptions } = require('./config');
const { Child, flags, run } = require('./program');

/** @import { Cleanup } from './cleanup' */
/** @import { Config, Role } from './config' */
/** @typedef {{api: Api, id: string, child?: Child}} Agent */

// By default a master takes any free port, leaving the standard one to other agents. A tracker fails if the standard port is taken,
// because nobody would find it on another.
const DEFAULT_PORTS = { master: 0, worker: undefined, tracker: 44201 };

/**
 * @param {Role} role
 * @param {Config} config
 * @param {Cleanup} cleanup
 * @returns {Promise<Agent>}
 */
async function openAgent(role, config, cleanup) {
  if (config.local) return startPrivate(cleanup);
  if (role !== 'master' || agentOptions(config).length > 0) return start(agentFlags(role, config, cleanup));

  const addr = config.addr || process.env.SCAGENT_ADDR || undefined;
  let info;
  try {
    info = JSON.parse(await run(['info', '-json', ...flags({ addr })], 'no_agent'));
  } catch (error) {
    if (addr) throw error;
    return start(agentFlags(role, config, cleanup));
  }

  const api = masterApi(info, addr);
  if (api) return { api, id: info.id };
  return start(agentFlags(role, { tracker: { addr: info.addr }, cluster: info.cluster }, cleanup));
}

/**
 * Returns the API of a running agent, if this process can submit tasks to it.
 * @param {{roles: string[], socket: string, http: string, token_file: string}} info
 * @param {string} [addr]
 */
function masterApi(info, addr) {
  if (!info.roles.includes('master')) return undefined;

  if (addr?.startsWith('http://')) return new Api(addr, process.env.SCAGENT_TOKEN_FILE || info.token_file);
  if (process.platform !== 'win32') return new Api(addr?.startsWith('unix://') ? addr : `unix://${info.socket}`);
  return info.http ? new Api(info.http, info.token_file) : undefined;
}

/**
 * @param {string} host
 * @param {number} [port]
 */
function address(host, port) {
  if (port === undefined) return host;
  return net.isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

/**
 * @param {Role} role
 * @param {Config} config
 * @param {Cleanup} cleanup
 */
function agentFlags(role, config, cleanup) {
  const { tracker, data } = config;
  const host = config.bindTo ?? tracker?.bindTo;
  const port = config.port ?? DEFAULT_PORTS[role];

  return flags({
    role,
    config: cleanup.write('{}'), // an empty file, as the host's config has the port and the directory of the host's own agent
    name: config.name ?? `${os.hostname().split('.')[0].slice(0, 50)}-${randomBytes(3).toString('hex')}`,
    cluster: config.cluster,
    data: data === undefined ? undefined : `@${cleanup.write(toJSON(data, 'the "data" option'))}`,
    bind: port === undefined ? host : address(host ?? '', port),
    advertise: config.advertise,
    join: tracker && address(tracker.addr, tracker.port),
    'no-multicast': config.multicast === undefined ? undefined : !config.multicast,
    'secret-file': config.secretFile,
    open: config.open,
    insecure: config.insecure,
    slots: config.slots,
    'state-dir': config.stateDir,
  });
}

/**
 * Starts an agent that forms a pool of its own. A new secret keeps the host's other users out.
 * @param {Cleanup} cleanup
 */
async function startPrivate(cleanup) {
  const secretFile = cleanup.newPath();
  await run(['secret', 'new', '-secret-file', secretFile], 'no_agent');

  const config = { name: 'local', bindTo: '127.0.0.1', multicast: false, secretFile };
  const env = Object.entries(process.env).filter(([name]) => !name.startsWith('SCAGENT_'));
  return start([...agentFlags('master', config, cleanup), '-role=worker'], Object.fromEntries(env));
}

/**
 * @param {string[]} args
 * @returns {Promise<Agent>}
 */
async function start(args, env = process.env) {
  // Unset NOTIFY_SOCKET, so that a service manager doesn't mistake the agent for this program.
  const child = new Child(['agent', '-child', ...args], { env: { SCAGENT_LOG_LEVEL: 'WARN', ...env, NOTIFY_SOCKET: undefined } });

  const { value: info } = await child.values().next();
  if (!info) throw await child.failure('no_agent');
  return { api: new Api(info.http, info.token_file), id: info.id, child };
}

exports.openAgent = openAgent;
