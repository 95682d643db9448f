// A node's view of the pool.
'use strict';

const { setTimeout: sleep } = require('node:timers/promises');

/** @import { Member } from '..' */

/** The member list is considered complete once it hasn't changed in size for this long. */
const SETTLE_MS = 250;

/**
 * @param {Member | undefined} member
 * @param {string} role
 */
function serves(member, role) {
  if (!member?.roles.includes(role)) return false;

  const isUp = member.status === 'alive' || member.status === 'suspect';
  return isUp && (member.available || role !== 'worker');
}

class Members {
  /** @type {Map<string, Member>} */
  #byId = new Map();
  #onChange;

  /** @param {(event: string, member: Member) => void} onChange called with events such as workerAvailable */
  constructor(onChange) {
    this.#onChange = onChange;
  }

  /** @param {Member} member */
  update(member) {
    const before = this.#byId.get(member.id);
    if (member.status === 'left' || member.status === 'failed') this.#byId.delete(member.id);
    else this.#byId.set(member.id, member);

    for (const role of ['worker', 'master']) {
      const servesNow = serves(member, role);
      if (servesNow !== serves(before, role)) this.#onChange(role + (servesNow ? 'Available' : 'Unavailable'), member);
    }
  }

  /** @param {Member[]} members the whole pool */
  replace(members) {
    const listed = new Set(members.map((member) => member.id));
    for (const member of this.#byId.values()) {
      if (!listed.has(member.id)) this.update({ ...member, status: 'left' });
    }
    for (const member of members) this.update(member);
  }

  /** @param {string} nameOrId */
  find(nameOrId) {
    return this.#byId.get(nameOrId) ?? [...this.#byId.values()].find((member) => member.name === nameOrId);
  }

  workers() {
    return [...this.#byId.values()].filter((member) => serves(member, 'worker')).sort((a, b) => a.name.localeCompare(b.name));
  }

  /**
   * Waits until a new agent has found the other members.
   * @param {number} timeoutMs
   */
  async settle(timeoutMs) {
    for (let waited = 0; waited < timeoutMs; waited += SETTLE_MS) {
      const size = this.#byId.size;
      await sleep(SETTLE_MS, undefined, { ref: false });
      if (size > 1 && size === this.#byId.size) return;
    }
  }
}

exports.Members = Members;
