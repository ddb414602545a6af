import { actor, type Durable } from '../../../runtime/actor/actor.js';
import type { Message, Plain } from '../../../runtime/schema/data.js';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import type { Observation } from '../../../runtime/actor/observation.js';
import { combineMessages, messages, t } from '../../../runtime/schema/schema.js';
import { coordinatorAnswers } from '../../coordinator/index.js';
import { gossipCoordinator } from '../coordinator.js';
import { presentEra, type Era } from '../registers/freshness.js';
import { registerAnswers } from '../registers/messages.js';
import type { Register } from '../registers/register.js';
import type { CoordinatorState } from './state.js';

/**
 * The era that all mocked peers report. An era is a numbered period that replicas use to detect delayed messages (see
 * `registers/freshness.ts`). By default, the peers also know n1's current era.
 */
export const ERA_OF_OTHERS: Era = { life: 2, number: 5 };
const TYPES_WITH_ERA: readonly string[] = ['registers', 'sync-request', 'sync-digest', 'sync-fetch', 'sync-registers'];

export type Answer = Message & Record<string, unknown>;

const answers = combineMessages('answers', coordinatorAnswers, registerAnswers);

/** Forwards the test's requests and records the responses. */
const client = actor(
  {
    ...combineMessages('client', messages('client', { say: { message: t.plain }, end: {} }), answers),
    check: () => undefined,
  },
  {
    init: () => ({ heard: [] as Answer[] }),
    on: {
      say: (context, _, { message }) => {
        context.send(`${context.node}/coordinator`, message as unknown as Message);
      },
      end: (context) => context.stop(context.self),
      ...Object.fromEntries(
        [...answers.types].map((type) => [
          type,
          (_: unknown, state: { heard: Answer[] }, message: Answer) => void state.heard.push(message),
        ]),
      ),
    },
  },
);

/** The coordinator of n1 with one client. The test plays n2 and n3. */
export class CoordinatorFixture {
  readonly node: HandDrivenNode;
  constructor(found?: ReadonlyMap<string, Durable>, incarnations = 0, options: Plain = null) {
    // Omit the membership actor, because the test supplies the membership views itself.
    const actors = gossipCoordinator
      .memberActors('n1', { members: ['n1', 'n2', 'n3'], stores: [] }, options)
      .filter(({ name }) => name === 'coordinator');
    const spec = { name: 'client', definition: client, params: null };
    this.node = new HandDrivenNode([...actors, spec], found === undefined ? {} : { found, incarnations });
    this.sync();
  }
  /** Returns the node after a restart from its durable state. */
  restarted(options: Plain = null): CoordinatorFixture {
    const image = this.node.storage.imageOf('coordinator');
    return new CoordinatorFixture(new Map(image === undefined ? [] : [['coordinator', image]]), 1, options);
  }
  get state(): CoordinatorState {
    return this.node.node.stateOf('coordinator') as CoordinatorState;
  }
  /** The current era of n1: the numbered period that n1 uses to detect delayed messages. */
  get era(): Era {
    return presentEra({ nowMs: () => this.node.nowUs / 1000 }, this.state);
  }
  get heard(): Answer[] {
    return (this.node.node.stateOf('client') as { heard: Answer[] }).heard;
  }
  sync(): void {
    for (let i = 0; i < 5; i++) this.node.storage.sync();
  }
  /** Sends a request as the client and returns the last message received. */
  ask(message: Plain): Answer | undefined {
    this.node.tell('n1/client', { type: 'say', message } as Message);
    this.sync();
    return this.heard.at(-1);
  }
  hear(from: string, message: Message & Record<string, unknown>): void {
    const eras = TYPES_WITH_ERA.includes(message.type) ? { era: ERA_OF_OTHERS } : {};
    const heard = ['registers', 'sync-registers'].includes(message.type) ? { heardEra: this.era } : {};
    this.node.tell('n1/coordinator', { ...eras, ...heard, ...message }, { from: `${from}/coordinator` });
    this.sync();
  }
  merge(from: string, entry: Partial<Register> & { key: string; counter: number }): void {
    const value = `by-${from}`;
    const over = { overCounter: 0, overWriter: '' };
    const register = { writer: from, value, deleted: false, leaseId: '', changes: 1, ...over, ...entry };
    this.hear(from, { type: 'registers', entries: [{ register, deletedForMs: 0 }] });
  }
  /** Delivers a list of member statuses as if it came from the membership actor. */
  see(statuses: Record<string, 'alive' | 'suspect' | 'dead'>): void {
    const members = Object.entries({ n1: 'alive', ...statuses }).map(([node, status]) => ({
      node,
      status,
      incarnation: 1,
    }));
    this.node.tell('n1/coordinator', { type: 'view', members } as Message, { from: 'n1/membership' });
    this.sync();
  }
  passMs(ms: number): void {
    for (let passed = 0; passed < ms; passed += 50) {
      this.node.advance(50_000);
      this.sync();
    }
  }
  observed(type: string): Observation[] {
    return this.node.observed.map(({ observation }) => observation).filter((observation) => observation.type === type);
  }
  value(key: string): Plain | undefined {
    const held = this.state.replica.held.get(key);
    return held === undefined || held.register.deleted ? undefined : held.register.value;
  }
  sent(type: string): { to: string; message: Answer }[] {
    return this.node.sent
      .filter(({ message }) => message.type === type)
      .map(({ to, message }) => ({ to, message: message as Answer }));
  }
}

export const put = (key: string, value: Plain, leaseId = ''): Plain => ({ kind: 'put', key, value, leaseId });
export const txn = (requestId: string, then: Plain[], compare: Plain[] = []): Plain => ({
  type: 'txn',
  requestId,
  compare,
  then,
  else: [],
});
