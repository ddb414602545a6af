/**
 * SWIM and Lifeguard membership, versioned registers, and the coordinator built on them. Run a member with
 * `membershipSpec`, and read its view with `membershipClient`.
 *
 * @module orrery/gossip
 */
// oxlint-disable-next-line orrery/no-restricted-syntax -- every name in that index is public
export * from '../../gossip/index.js';
export { membershipClient, type MembershipClient, type MemberStatus } from './client.js';
