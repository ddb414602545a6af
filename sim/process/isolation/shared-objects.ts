// All processes of a thread share the built-in classes and Node's modules. This file finds a process's changes to them,
// and turns each into one of the process's `Globals`, which exist only while it runs.
import { Globals, onHost, runningProcess } from '../globals.js';
import type { Process } from '../process.js';
import { Snapshot } from './snapshot.js';

const { getOwnPropertyDescriptor, getPrototypeOf } = Reflect;
const hostGlobal = globalThis;

const snapshots = new Map<unknown, Snapshot>();
/** The snapshots that have been updated in this run. The host may change the objects between runs. */
const current = new Set<Snapshot>();

function isObject(value: unknown): value is object {
  return typeof value === 'function' || (typeof value === 'object' && value !== null);
}

/** Registers an object that processes can reach, with its prototypes, and the classes and namespaces inside it. */
export function markShared(object: unknown, depth = 1): void {
  if (!isObject(object) || snapshots.has(object)) return;
  snapshots.set(object, new Snapshot(object));
  markShared(getPrototypeOf(object), 0);
  markShared(getOwnPropertyDescriptor(object, 'prototype')?.value, 0);
  if (depth > 0) markMembers(object, depth - 1);
}

/** Registers the classes and namespaces inside an object. */
export function markMembers(object: object, depth = 0): void {
  for (const name of Object.getOwnPropertyNames(object)) {
    const { value, enumerable } = getOwnPropertyDescriptor(object, name)!;
    const isBuiltIn = object !== hostGlobal || enumerable === false;
    if (isBuiltIn && /^([A-Z]|(types|promises|posix|win32|strict|inspect)$)/.test(name)) markShared(value, depth);
  }
}

export function isShared(object: unknown): object is object {
  return snapshots.has(object);
}

/** Undoes the changes that no process has been found to own, so that they do not reach the host or the next seed. */
export function restoreSharedObjects(): void {
  for (const snapshot of current) snapshot.restore();
  current.clear();
}

function makeCurrent(wanted: Iterable<Snapshot>): void {
  onHost(() => {
    for (const snapshot of wanted) {
      if (!current.has(snapshot)) snapshot.update();
      current.add(snapshot);
    }
  });
}

/** Decides which shared objects to compare after a callback of one process. Comparing all of them takes too long. */
export class SharedObjects {
  private readonly globals: Globals;
  /** These are compared after every callback, because `object.key = await value` assigns in a later one. */
  private readonly assigned = new Set<Snapshot>();
  private comparesAll = false;

  constructor(private readonly process: Process) {
    this.globals = process.local(Globals);
  }

  /** Called before a property of an object is assigned or deleted. Returns the object. */
  changing<T>(object: T): T {
    const snapshot = snapshots.get(object);
    if (snapshot !== undefined && !this.assigned.has(snapshot)) {
      this.assigned.add(snapshot);
      makeCurrent([snapshot]);
    }
    return object;
  }

  /** Called before a variable with the name of a built-in global is assigned. Returns the value. */
  assigning<T>(name: string, value: T): T {
    if (runningProcess() === this.process) this.globals.adopt(hostGlobal, name);
    return value;
  }

  /** Called before a package's module is evaluated. Most of its assignments are not instrumented. */
  expectAnyChange(): void {
    this.comparesAll = true;
    this.noticeNewObjects();
  }

  /** Called after `markShared`. */
  noticeNewObjects(): void {
    if (this.comparesAll && current.size < snapshots.size) makeCurrent(snapshots.values());
  }

  /** Called after each callback, when the host's globals are back. */
  takeChanges(): void {
    for (const snapshot of this.comparesAll ? current : this.assigned) snapshot.restore(this.globals.keep);
    this.comparesAll = false;
  }
}
