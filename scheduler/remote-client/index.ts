export { failOver, newFailover, skipBusyAddresses, type Failover } from './failover.js';
export { TOO_LARGE_TRIES, type Undelivered } from './undelivered.js';
export { SESSION_LIMITS } from './limits.js';
export type { RefusalCode, RemoteResult, StoredResult, WorkerRequest, WorkerResponse } from './protocol.js';
export { newRemoteWorker, type RemoteWorker, type RemoteWorkerEvent, type RemoteWorkerPort } from './state.js';
export {
  callJournal,
  closeWorker,
  configureWorker,
  finishWork,
  receiveResponse,
  reportProgress,
  wakeWorker,
} from './worker.js';
