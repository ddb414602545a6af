import { withBackend } from '../backend/choose-backend.js';
import { EmbeddedBackend } from './embedded-backend.js';
import type { SchedulerHost } from './host.js';
import { configOf } from './node-config.js';

/** Returns a copy of `settings`. A `Scheduler` that is constructed with the copy runs its node on `host`. */
export function withHost<Settings extends object>(settings: Settings, host: SchedulerHost): Settings {
  return withBackend(settings, { time: host.time, start: (owner) => EmbeddedBackend.start(host, owner, configOf) });
}
