import type { RunningNode } from '../../runtime/node/index.js';
import type { ControlReply, ControlRequestBody } from './control-protocol.js';

export type TokenRequest = Extract<ControlRequestBody, { verb: 'tokens' | 'create-token' | 'revoke-token' }>;
type TokenAdmin = (request: TokenRequest) => Promise<ControlReply>;

const admins = new WeakMap<RunningNode, TokenAdmin>();

/** The HTTP server holds the tokens, and is loaded only if it is configured. */
export function setTokenAdmin(node: RunningNode, admin: TokenAdmin): void {
  admins.set(node, admin);
}

export async function manageTokens(node: RunningNode, request: TokenRequest): Promise<ControlReply> {
  const error = `${node.node} checks no tokens, or only holds the store; set "http.requireToken: true" on the members`;
  return (await admins.get(node)?.(request)) ?? { ok: false, error, mayHaveHappened: false };
}
