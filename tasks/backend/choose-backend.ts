import type { VirtualTime } from '../../runtime/node/real-time.js';
import type { Backend, BackendOwner } from './backend.js';
import { isRemote, type SchedulerSettings } from '../settings.js';

/** Starts a scheduler's backend: a node in this process, a connection to a `url`, or a test's replacement. */
export interface BackendFactory {
  /** The clock of the scheduler and its backend. Default: real time. */
  readonly time?: VirtualTime | undefined;
  start(owner: BackendOwner): Promise<Backend>;
}

/** The node is most of the package, so it is loaded only when a scheduler starts one. */
const EMBEDDED: BackendFactory = Object.freeze({
  start: async (owner: BackendOwner) => (await import('../embedded/real-machine.js')).startOnRealMachine(owner),
});

const REMOTE: BackendFactory = Object.freeze({
  start: async (owner: BackendOwner) => (await import('../remote/remote-backend.js')).RemoteBackend.start(owner),
});

/**
 * The backend factories that `withBackend` has attached to settings objects. They are kept here and not in the
 * settings, so that they are not part of the public type.
 */
const factories = new WeakMap<object, BackendFactory>();

/** Returns a copy of `settings`. A `Scheduler` that is constructed with the copy gets its backend from `factory`. */
export function withBackend<Settings extends object>(settings: Settings, factory: BackendFactory): Settings {
  const copy = { ...settings };
  factories.set(copy, factory);
  return copy;
}

export function backendOf(settings: SchedulerSettings): BackendFactory {
  return factories.get(settings) ?? (isRemote(settings) ? REMOTE : EMBEDDED);
}
