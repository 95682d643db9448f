/// <reference types="node" />

import { EventEmitter } from 'node:events';

/** Joins the pool to send tasks. It uses this host's agent if one is running, unless you pass `local` or any option of NodeConfig. */
export function createMaster(config?: MasterConfig): Master;
/** Joins the pool to run tasks. */
export function createWorker(config?: WorkerConfig): Worker;
/** Starts a tracker: a node through which masters and workers on different networks find each other. */
export function createTracker(config?: NodeConfig): PoolNode;

/** Most options correspond to flags of `scagent agent`. */
export interface NodeConfig {
  /** A tracker, or any other member, to join. The default port is 44201. */
  tracker?: { addr: string; port?: number; bindTo?: string };
  /** JSON data that describes this node, for queries to select it by. */
  data?: unknown;
  /** The port to listen on. Default: 44201 for a tracker, and any free port for a master. A worker prefers 44201. */
  port?: number;
  /** The address to listen on. Default: all addresses. */
  bindTo?: string;
  advertise?: string;
  /** Default: the host's name with a random suffix. */
  name?: string;
  cluster?: string;
  /** Default: this user's secret, which is created if it is missing. */
  secretFile?: string;
  /** Uses no secret, so every host on the LAN is trusted. Default: false, or SCAGENT_OPEN. */
  open?: boolean;
  insecure?: boolean;
  /** Default: true. */
  multicast?: boolean;
}

export interface WorkerConfig extends NodeConfig {
  /** How many tasks may run at once. Default: the number of CPUs. */
  slots?: number;
  /** A directory that keeps the worker's identity and installed packages across restarts. Default: a temporary directory. */
  stateDir?: string;
}

/** The task options correspond to flags of `scagent submit`. Times are in milliseconds. */
export interface MasterConfig extends NodeConfig {
  /** The API of the agent to use, `unix:///PATH` or `http://127.0.0.1:PORT`. */
  addr?: string;
  /** Runs all tasks on a private agent of this host. */
  local?: boolean;
  /** Files and directories to upload to the work directory of function and file tasks, as `PATH[:NAME]`. */
  inputs?: string[];
  /** A shell command that each worker runs once, or false for none. Default: npm installs the project's dependencies. */
  setup?: string | false;
  setupInputs?: string[];
  image?: string;
  env?: Record<string, string>;
  need?: Record<string, number | string>;
  retry?: number;
  timeout?: number;
  /** How long a task waits for a matching worker to join. Default: 10,000. */
  waitWorkers?: number;
  /**
   * Extra flags of `scagent map`, such as `['-priority', '5']`; `scagent calls -h` lists them. Some, such as `-hedge`, only work
   * for a function that is sent to a single worker, named or not. Other tasks then fail with a TypeError.
   */
  flags?: string[];
}

export interface Member {
  id: string;
  name: string;
  addr: string;
  port: number;
  roles: string[];
  status: string;
  available: boolean;
  slots: number;
  data: any;
  facts: Record<string, unknown>;
}

/** Another member of the pool. Only its id and name are set if it isn't in this node's member list. */
export type Peer = Pick<Member, 'id' | 'name'> & Partial<Member>;

/** Selects several workers: a list of members, names or ids, or a predicate on each worker's data. */
export type Several = (Peer | string)[] | ((data: any, worker: Member) => unknown);
/** Where to send a task or a message. A string is a name, an id or a query (see `scagent help query`). */
export type Target = Peer | string | Several;

export interface Command {
  cmd: string;
  args?: (string | number)[];
}
export interface FileTask {
  type: 'file';
  fileName: string;
  args?: (string | number)[];
}
export interface RepositoryTask {
  type: 'github';
  user: string;
  repo: string;
  dir?: string;
  /** The URL of a git server other than GitHub. */
  git_base?: string;
  cmds: { pre?: Command[]; cmd: Command; post?: Command[] };
}
/**
 * A function to run on a worker. Only its source is sent. Its arguments and return value must be JSON, but may contain Buffers,
 * ArrayBuffers and their views.
 */
export type TaskFunction = (...args: any[]) => unknown;
export interface FunctionTask {
  type: 'function';
  func: TaskFunction | string;
  args?: unknown[];
}
export type Task = TaskFunction | FunctionTask | FileTask | RepositoryTask;

/** The outcome of a task on one worker. */
export interface Result {
  /** The name of the worker. */
  worker: string;
  stdout: string;
  stderr: string;
  /** The exit code of a file or a command. */
  code?: number;
  /** The return value of a function. */
  result?: unknown;
  error?: TaskError;
}

/** A ScagentError, or an exception that a function threw, with its name, stack and JSON properties. */
export interface TaskError extends Error {
  code?: unknown;
  worker?: string;
  /** The result from each worker that the task was sent to. */
  results?: Result[];
}

export class ScagentError extends Error {
  constructor(code: string, message: string);
  /** Such as `timeout`, `lost`, `closed`, `no_program`, `too_old` or `agent_lost`. */
  code: string;
}

/** A method throws a TypeError if its callback is not a function, undefined or null. */
export type Callback<T> = (error: TaskError | null, value: T) => void;
export type Args<T> = T extends (...args: infer A) => unknown ? A : unknown[];
export type Value<T> = T extends (...args: any[]) => infer R ? Awaited<R> : T extends FunctionTask ? unknown : Result;
/** What a task resolves to: one value for a single worker, or an array for a list or a query. */
export type Answer<To, T> = To extends Several ? Value<T>[] : To extends string ? Value<T> | Value<T>[] : Value<T>;

export interface SendTask {
  <To extends Target | undefined, T extends Task>(to: To, task: T, args?: Args<T>): Promise<Answer<To, T>>;
  <To extends Target | undefined, T extends Task>(to: To, task: T, callback: Callback<Answer<To, T>>): void;
  <To extends Target | undefined, T extends Task>(to: To, task: T, args: Args<T>, callback: Callback<Answer<To, T>>): void;
}

/** Sends a message. The result is the number of receivers. */
export interface SendMessage<To extends unknown[] = []> {
  (...args: [...to: To, event: string, callback: Callback<number>]): void;
  (...args: [...to: To, event: string, data: unknown, callback: Callback<number>]): void;
  (...args: [...to: To, event: string, data?: unknown]): Promise<number>;
}

/** A method that returns a promise unless it gets a callback. */
export interface Method<T, A extends unknown[] = []> {
  (...args: A): Promise<T>;
  (...args: [...args: A, callback: Callback<T>]): void;
}

export interface Events {
  workerAvailable: [name: string, worker: Member];
  workerUnavailable: [name: string, worker: Member];
  masterAvailable: [name: string, master: Member];
  masterUnavailable: [name: string, master: Member];
  workerTaskComplete: [worker: Peer, result: Result & { task: Task }];
  taskReceived: [master: Peer, task: { id: string; kind: string; attempt: number }];
  /** A warning or a note, such as that a worker was skipped. Without a listener, it is printed to standard error. */
  notice: [text: string];
  /** Events arrived faster than this process read them, so messages may be lost. */
  missed: [];
  /** The node has failed and is closed. Without a listener, the error is thrown, unless a pending call is rejected with it. */
  error: [error: ScagentError];
}

/** A listener for event E. Any name that isn't in Events is a message from another member. */
export type Listener<E> = (...args: E extends keyof Events ? Events[E] : [data: any, from: Peer]) => void;

export interface PoolNode extends EventEmitter {
  on<E extends string | symbol>(event: E, listener: Listener<E>): this;
  once<E extends string | symbol>(event: E, listener: Listener<E>): this;

  /** Resolves to this node's member once it is up. You needn't call it first, as all other methods wait too. */
  ready: Method<Member>;
  /** Lists the available workers. */
  workers: Method<Member[]>;
  /** Cancels the pending calls and leaves the pool. An open node keeps the process alive. */
  close: Method<void>;
}

export interface Master extends PoolNode {
  /** Runs a task on each worker that the target selects, or on any one worker if the target is `undefined`. */
  sendTaskTo: SendTask;

  sendTaskToAll<T extends Task>(task: T, args?: Args<T>): Promise<Value<T>[]>;
  sendTaskToAll<T extends Task>(task: T, callback: Callback<Value<T>[]>): void;
  sendTaskToAll<T extends Task>(task: T, args: Args<T>, callback: Callback<Value<T>[]>): void;

  /** Like sendTaskTo, but the callback gets the value twice, as `res` and `body`. */
  taskWorker<T extends Task>(worker: Peer, task: T, args?: Args<T>): Promise<Value<T>>;
  taskWorker<T extends Task>(worker: Peer, task: T, callback: BodyCallback<Value<T>>): void;
  taskWorker<T extends Task>(worker: Peer, task: T, args: Args<T>, callback: BodyCallback<Value<T>>): void;

  /** Acts as sendTaskTo if it is given a task, and as msgTo if it is given an event name. */
  sendTo: SendTask & SendMessage<[to: Target]>;
  msgTo: SendMessage<[to: Target]>;
  /** Sends a message to all workers. */
  msgToAll: SendMessage;
}

export type BodyCallback<T> = (error: TaskError | null, res: T, body: T) => void;

export interface Worker extends PoolNode {
  /** Sends a message to all masters. */
  sendToMaster: SendMessage;
  sendTo: SendMessage<[to: Target]>;
  /** Sends a message to all workers, this one included. */
  sendToAll: SendMessage;
  setAvailability: Method<void, [available: boolean]>;
}
