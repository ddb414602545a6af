import { observationReader } from '../../runtime/actor/observation.js';
import type { SchedulerObservation } from '../../scheduler/index.js';
import type { LifecycleObservation } from '../../sim/world/host/node-recorder.js';
import type { SubmitterObservation } from './workloads/submitter.js';

/** Reads the observations of the scheduler, its clients and the simulator. */
export const factOf = observationReader<SchedulerObservation | SubmitterObservation | LifecycleObservation>();
