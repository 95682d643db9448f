// A node that runs tasks. index.d.ts documents its methods.
'use strict';

const { PoolNode } = require('./node');
const { MASTERS, WORKERS } = require('./target');

class Worker extends PoolNode {
  /**
   * @param {string} event
   * @param {unknown[]} rest
   */
  sendToMaster(event, ...rest) {
    return this._send(MASTERS, event, rest, MASTERS);
  }

  /**
   * @param {import('..').Target} to
   * @param {string} event
   * @param {unknown[]} rest
   */
  sendTo(to, event, ...rest) {
    return this._send(to, event, rest);
  }

  /**
   * @param {string} event
   * @param {unknown[]} rest
   */
  sendToAll(event, ...rest) {
    return this._send(WORKERS, event, rest);
  }

  /**
   * @param {boolean} available
   * @param {Function} [callback]
   */
  setAvailability(available, callback) {
    return this._callInOrder(callback, async ({ api }) => {
      await api.request('PUT', '/v1/available', { available });
    });
  }
}

/** @type {typeof import('..').createWorker} */
const createWorker = (config = {}) => new Worker('worker', config);

exports.createWorker = createWorker;
