import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { coordinatorRequests } from '../../coordinator/index.js';
import { viewMessages } from '../membership/messages.js';
import { exchangeMessages, registerRequests } from '../registers/messages.js';

const timerMessages = messages('gossip-coordinator-timer', {
  'lease-due': { leaseId: t.string },
  'election-due': { election: t.string },
});

export const gossipCoordinatorMessages = combineMessages(
  'gossip-coordinator',
  coordinatorRequests,
  combineMessages('gossip-coordinator-own', exchangeMessages, registerRequests, viewMessages, timerMessages),
);
export type GossipCoordinatorMessage = MessageOf<typeof gossipCoordinatorMessages>;
export type Received<K extends GossipCoordinatorMessage['type']> = Extract<GossipCoordinatorMessage, { type: K }>;
