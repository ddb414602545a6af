export { SESSIONS_ACTOR } from '../model/worker-messages.js';
export { workerRequests, workerResponses } from '../remote-client/protocol.js';
export { responseTimeoutMs, type SessionRequest } from './requests.js';
export { isSessionOf } from './connect.js';
