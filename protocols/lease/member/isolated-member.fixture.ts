import type { ActorSpec } from '../../../runtime/actor/actor.js';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import type { CoordinatorAnswer, CoordinatorRequest, KeyValue } from '../../coordinator/index.js';
import type { LeaseRequest } from '../client-messages.js';
import type { StoreAnswer, StoreRequest } from '../messages.js';
import { leaseMember } from './member.js';
import type { Member } from './state.js';

const PARAMS = { stores: ['s'], members: ['n1', 'n2'], options: { sessionTtlMs: 1000, keepAliveEveryMs: 200 } };

/** A member in isolation. The test plays the store: it inspects the requests and supplies the responses. */
export class IsolatedMember {
  readonly node: HandDrivenNode;

  constructor(
    { isDeployed = false, ...options }: { readonly isDeployed?: boolean } = {},
    stores: readonly string[] = PARAMS.stores,
    members = PARAMS.members,
    clients: readonly ActorSpec[] = [],
  ) {
    const params = { ...PARAMS, stores, members, isDeployed, options: { ...PARAMS.options, ...options } };
    this.node = new HandDrivenNode([{ name: 'coordinator', definition: leaseMember, params }, ...clients]);
  }

  get state(): Member {
    return this.node.node.stateOf('coordinator') as Member;
  }
  ask(request: CoordinatorRequest | LeaseRequest, correlation = 1, from = 'n2/peer'): void {
    this.node.tell('n1/coordinator', request, { correlation, from });
  }
  store(answer: StoreAnswer, from = 's'): void {
    this.node.tell('n1/coordinator', answer, { from: `${from}/lease-store` });
  }
  passMs(ms: number): void {
    for (let passed = 0; passed < ms; passed++) this.node.advance(1000);
  }
  sentToStore<T extends StoreRequest['type']>(type: T): Extract<StoreRequest, { type: T }>[] {
    const messages = this.node.sent.filter(({ to }) => to === 's/lease-store').map(({ message }) => message);
    return messages.filter((message) => message.type === type) as Extract<StoreRequest, { type: T }>[];
  }
  answers(): CoordinatorAnswer[] {
    return this.node.sent.filter(({ to }) => to === 'n2/peer').map(({ message }) => message as CoordinatorAnswer);
  }
  commands(): Extract<StoreRequest, { type: 'store-execute' }>['command'][] {
    return this.sentToStore('store-execute').map(({ command }) => command);
  }
  requestIdOf(kind: string, key = ''): string {
    const found = this.commands().findLast(
      (command) => command.kind === kind && (key === '' || JSON.stringify(command).includes(key)),
    );
    return found !== undefined && 'requestId' in found ? found.requestId : '';
  }
  startSession(leaseId = 'lease-1'): void {
    const requestId = this.requestIdOf('lease-grant');
    this.store({ type: 'store-executed', requestId, outcome: { kind: 'lease-granted', leaseId, ttlMs: 1000 } });
  }
  /** The distinct ids of the leases that the member has tried to revoke. */
  revoked(): string[] {
    return [...new Set(this.commands().flatMap((one) => (one.kind === 'lease-revoke' ? [one.leaseId] : [])))];
  }
  /**
   * Makes the member win the election with token 5. The member is paused for `stillUs` while it waits for the store to
   * confirm its leadership.
   */
  win(stillUs = 0): void {
    this.startSession();
    this.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    const requestId = this.requestIdOf('txn', 'election/e/');
    const key = [...this.state.candidacies.values()][0]?.key ?? '';
    const own: KeyValue = { key, value: 'me', createRevision: 5, modRevision: 5, version: 1, leaseId: 'lease-1' };
    const range = { kind: 'range' as const, found: [own], more: false };
    const results = [{ kind: 'put' as const }, range];
    this.store({
      type: 'store-executed',
      requestId,
      outcome: { kind: 'txn-done', succeeded: true, revision: 5, results },
    });
    const check = this.sentToStore('store-read').at(-1);
    this.node.nowUs += stillUs;
    this.store({ type: 'store-read-done', readId: check?.readId ?? '', revision: 6, results: [range] });
  }
  keepAlive(): void {
    const { leaseId, attempt } = this.sentToStore('store-keep-alive').at(-1) ?? { leaseId: '', attempt: 0 };
    this.store({ type: 'store-kept', leaseId, attempt, ttlMs: 1000 });
  }
}
