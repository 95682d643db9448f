// Converts supercluster-style targets to the targets of the HTTP API.
'use strict';

/** @import { Member, Peer, Target } from '..' */
/** @typedef {{on?: string[], where?: string}} ApiTarget */

const WORKERS = '"worker" in role';
const MASTERS = '"master" in role';

/**
 * Reports whether a target is an expression, and not a name or an id.
 * @param {unknown} target
 */
function isQuery(target) {
  return typeof target === 'string' && /^(data|facts)\.|^true$|[\s=<>!(]/.test(target);
}

/** @param {unknown} target */
function isSeveral(target) {
  return Array.isArray(target) || typeof target === 'function' || isQuery(target);
}

/** @param {Peer | string} member */
function nameOrId(member) {
  const word = typeof member === 'string' ? member : member?.id;
  if (!word) throw new TypeError('The target must be a worker, its name or ID, an array of these, or a query.');
  return word;
}

/**
 * @param {Target} target
 * @param {() => Member[]} workers
 * @returns {ApiTarget}
 */
function apiTarget(target, workers) {
  if (isQuery(target)) return { where: String(target) };

  const members = typeof target === 'function' ? workers().filter((worker) => target(worker.data ?? {}, worker)) : [target].flat();
  return { on: members.map(nameOrId) };
}

exports.MASTERS = MASTERS;
exports.WORKERS = WORKERS;
exports.apiTarget = apiTarget;
exports.isSeveral = isSeveral;
