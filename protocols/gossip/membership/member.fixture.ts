import { actor } from '../../../runtime/actor/actor.js';
import type { Message } from '../../../runtime/schema/data.js';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import type { Observation } from '../../../runtime/actor/observation.js';
import { combineMessages } from '../../../runtime/schema/schema.js';
import { gossipOptions, type GossipOptions } from '../options.js';
import { membershipSpec } from './actor.js';
import {
  leaveAnswers,
  viewMessages,
  type LeaveAnswer,
  type MembershipMessage,
  type Rumour,
  type View,
} from './messages.js';
import type { MembershipState } from './state.js';

type HostMessage = View | LeaveAnswer;

/** A second actor on n1, driven by the test. It records the messages it receives. */
const host = actor(combineMessages('host', viewMessages, leaveAnswers), {
  init: () => ({ received: [] as HostMessage[] }),
  on: {
    view: (_, state, view) => void state.received.push(view),
    'has-left': (_, state, answer) => void state.received.push(answer),
  },
});

/** One member, n1, of a group. The test plays the other members. */
export class Member {
  readonly node: HandDrivenNode;
  /** `incarnations` is the number of times that the node has started before. */
  constructor(seeds = ['n1', 'n2', 'n3', 'n4', 'n5'], options: Partial<GossipOptions> = {}, incarnations = 0) {
    const member = membershipSpec({ node: 'n1', seeds, options: gossipOptions(options) });
    this.node = new HandDrivenNode([member, { name: 'host', definition: host, params: null }], { incarnations });
  }
  /** The messages that n1/host has received. */
  get received(): readonly HostMessage[] {
    return (this.node.node.stateOf('host') as { received: HostMessage[] }).received;
  }
  /** Sends a request from n1/host to the member. */
  ask(type: 'subscribe' | 'leave' | 'rejoin'): void {
    this.node.tell('n1/membership', { type } as Message, { from: 'n1/host' });
  }
  get state(): MembershipState {
    return this.node.node.stateOf('membership') as MembershipState;
  }
  hear(from: string, incarnation: number, ...rumours: Rumour[]): void {
    this.say(from, { type: 'rumours', incarnation, rumours });
  }
  say(from: string, message: MembershipMessage): void {
    this.node.tell('n1/membership', message, { from: `${from}/membership` });
  }
  statusOf(member: string): string {
    const found = this.state.members.get(member);
    return `${found?.status} ${found?.incarnation}`;
  }
  observed(type: string): Observation[] {
    return this.node.observed.map(({ observation }) => observation).filter((observation) => observation.type === type);
  }
  sentTo<K extends MembershipMessage['type']>(node: string, type: K): Extract<MembershipMessage, { type: K }>[] {
    return this.node.sent
      .filter(({ to, message }) => to === `${node}/membership` && message.type === type)
      .map(({ message }) => message as Extract<MembershipMessage, { type: K }>);
  }
  lastTo(node: string): (MembershipMessage & { rumours: readonly Rumour[]; incarnation: number }) | undefined {
    const message = this.node.sent.filter(({ to }) => to === `${node}/membership`).at(-1)?.message;
    return message as ReturnType<Member['lastTo']>;
  }
  passMs(ms: number): void {
    for (let passed = 0; passed < ms; passed += 10) this.node.advance(10_000);
  }
  /** Advances time while every peer acks this member's probes. */
  passAnsweredMs(ms: number): void {
    for (let passed = 0; passed < ms; passed += 10) {
      this.node.advance(10_000);
      const { target, sequence, isAnswered } = this.state.probe ?? { target: '', sequence: 0, isAnswered: true };
      if (!isAnswered) this.say(target, { type: 'ack', sequence, of: target, incarnation: 0, rumours: [] });
    }
  }
}

export const alive = (member: string, incarnation: number): Rumour => ({
  member,
  incarnation,
  status: 'alive',
  accuser: '',
});
export const suspect = (member: string, incarnation: number, accuser: string): Rumour => ({
  member,
  incarnation,
  status: 'suspect',
  accuser,
});
export const dead = (member: string, incarnation: number, accuser: string): Rumour => ({
  member,
  incarnation,
  status: 'dead',
  accuser,
});
