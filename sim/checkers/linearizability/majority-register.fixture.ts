import { actor, messages, t, type Context, type MessageOf } from '../../../runtime/index.js';
import { scenario, type Scenario, type WorkItem } from '../../index.js';
import { casRegister, linearizableHistory, type ToldEvent } from './index.js';

export type RegisterBug = 'none' | 'never-saves' | 'replies-early' | 'reads-one-replica' | 'skips-write-back';

const REPLICAS = Object.freeze(['r1', 'r2', 'r3']);
const CLIENTS = Object.freeze(['c1', 'c2', 'c3']);
const MAJORITY = 2;
const EVERY_MS = 20;
const RESEND_MS = 300;
/** After this many resends the client gives up, and the operation stays unanswered. */
const RESENDS_MAX = 4;

const Register = messages('register', {
  write: { value: t.int },
  read: {},
  resend: { id: t.string, left: t.int },
  query: { id: t.string },
  held: { id: t.string, stamp: t.int, value: t.int },
  store: { id: t.string, stamp: t.int, value: t.int },
  stored: { id: t.string },
});

interface Request {
  readonly f: 'read' | 'write';
  value: number;
  stamp: number;
  readonly held: Set<string>;
  readonly stored: Set<string>;
}

function replicaWith(bug: RegisterBug) {
  return actor(Register, {
    init: () => ({ stamp: 0, value: 0 }),
    on: {
      query: (context, { stamp, value }, { id }) => context.reply({ type: 'held', id, stamp, value }),
      store(context, state, { id, stamp, value }) {
        if (stamp > state.stamp) Object.assign(state, { stamp, value });
        if (bug !== 'never-saves') context.save(state);
        context.reply({ type: 'stored', id }, bug === 'replies-early' ? { beforeDurable: true } : {});
      },
    },
  });
}

function operation(process: string, type: ToldEvent['type'], f: string, value: number | null) {
  return { type: 'operation', event: { process, type, f, key: null, value } };
}

function broadcast(context: Context<MessageOf<typeof Register>>, id: string, { held, stamp, value }: Request): void {
  const message = held.size < MAJORITY ? { type: 'query', id } : { type: 'store', id, stamp, value };
  for (const node of REPLICAS) context.send(`${node}/replica`, message);
}

function clientWith(bug: RegisterBug) {
  const invoke = (context: Context<MessageOf<typeof Register>>, f: Request['f'], value: number): [string, Request] => {
    const id = context.uniqueId();
    const request: Request = { f, value, stamp: 0, held: new Set(), stored: new Set() };
    context.observe(operation(id, 'invoke', f, f === 'write' ? value : null));
    broadcast(context, id, request);
    context.setTimer(id, RESEND_MS, { type: 'resend', id, left: RESENDS_MAX });
    return [id, request];
  };
  return actor(Register, {
    init: () => ({ requests: new Map<string, Request>() }),
    on: {
      write: (context, { requests }, { value }) => void requests.set(...invoke(context, 'write', value)),
      read: (context, { requests }) => void requests.set(...invoke(context, 'read', 0)),
      resend(context, { requests }, { id, left }) {
        const request = requests.get(id);
        if (request === undefined || left === 0) return void requests.delete(id);
        broadcast(context, id, request);
        context.setTimer(id, RESEND_MS, { type: 'resend', id, left: left - 1 });
      },
      held(context, { requests }, { id, stamp, value }) {
        const request = requests.get(id);
        if (request === undefined || request.held.size === MAJORITY) return;
        const isRead = request.f === 'read';
        if (stamp > request.stamp) Object.assign(request, isRead ? { stamp, value } : { stamp });
        if (request.held.add(context.sender).size < (isRead && bug === 'reads-one-replica' ? 1 : MAJORITY)) return;
        if (isRead && (bug === 'reads-one-replica' || bug === 'skips-write-back')) {
          requests.delete(id);
          return context.observe(operation(id, 'ok', 'read', request.value));
        }
        // The value is unique, so it breaks ties between writers.
        if (!isRead) request.stamp = (Math.floor(request.stamp / 10_000) + 1) * 10_000 + request.value;
        broadcast(context, id, request);
      },
      stored(context, { requests }, { id }) {
        const request = requests.get(id);
        if (request === undefined || request.stored.add(context.sender).size < MAJORITY) return;
        requests.delete(id);
        context.observe(operation(id, 'ok', request.f, request.value));
      },
    },
  });
}

/** The register of Attiya, Bar-Noy and Dolev on three replicas, with a write or a read every 20 ms. */
export function majorityRegister(bug: RegisterBug, operations: number, faults: Scenario['faults'] = {}): Scenario {
  const [replica, client] = [replicaWith(bug), clientWith(bug)];
  return scenario({
    name: 'majority-register',
    programs: {
      replica: () => [{ name: 'replica', definition: replica, params: null }],
      client: () => [{ name: 'client', definition: client, params: null }],
    },
    setup: (random) => ({
      nodes: [
        ...REPLICAS.map((id) => ({ id, program: 'replica', params: null, role: 'server' as const })),
        ...CLIENTS.map((id) => ({ id, program: 'client', params: null, role: 'client' as const })),
      ],
      workload: Array.from({ length: operations }, (_, index): WorkItem => ({
        atMs: EVERY_MS * (index + 1),
        to: `${CLIENTS[index % CLIENTS.length]}/client`,
        message: random.between(0, 1) === 0 ? { type: 'read' } : { type: 'write', value: index + 1 },
      })),
    }),
    faultMs: EVERY_MS * operations,
    healMs: 500,
    faults,
    properties: {
      always: {
        linearizable: () =>
          linearizableHistory(casRegister(0), ({ observation }) =>
            observation.type === 'operation' ? (observation['event'] as ToldEvent) : undefined,
          ),
      },
    },
  });
}
