import { combineMessages, messages, type MessageOf } from '../../../runtime/schema/schema.js';
import { raftAnswers } from '../../raft/index.js';
import { lessorTimerFields } from '../../replicated-store/index.js';
import { storeRequests } from '../messages.js';

const serverTimers = messages('replicated-store-timer', {
  ...lessorTimerFields,
  'sessions-due': {},
});

export const serverMessages = combineMessages('replicated-lease-store', storeRequests, raftAnswers, serverTimers);
export type ServerMessage = MessageOf<typeof serverMessages>;
export type ServerMessageOf<T extends ServerMessage['type']> = Extract<ServerMessage, { type: T }>;
