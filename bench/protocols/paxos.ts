// Single-decree Paxos (Lamport, "Paxos Made Simple"). Each run decides several independent decrees.
import { actor, messages, t, type Context, type MessageOf, type Random } from '../../runtime/index.js';
import { scenario, type Monitor, type Scenario, type WorkItem } from '../../sim/index.js';

export const PAXOS_BUGS = [
  'acceptor-not-saved',
  'reply-before-sync',
  'promise-not-saved',
  'ballot-not-saved',
  'adopts-any-value',
] as const;

type Bug = (typeof PAXOS_BUGS)[number] | null;
type Params = { readonly servers: readonly string[]; readonly bug: Bug };
type Vote = { readonly ballot: number; readonly value: string };

const DECREES = 8;
const FAULT_MS = 5_000;
const RESEND_MS = 50;
const RESENDS = 3;

const numbered = { decree: t.int, ballot: t.int };
const Paxos = messages('paxos', {
  propose: { decree: t.int, value: t.string },
  resend: { decree: t.int },
  prepare: numbered,
  promise: { ...numbered, vote: t.nullable(t.object({ ballot: t.int, value: t.string })) },
  accept: { ...numbered, value: t.string },
  accepted: numbered,
  rejected: { ...numbered, promised: t.int },
});
type PaxosContext = Context<MessageOf<typeof Paxos>>;

const acceptor = actor(Paxos, {
  init: ({ bug }: Params) => ({ bug, promised: new Map<number, number>(), votes: new Map<number, Vote>() }),
  on: {
    prepare(context, state, { decree, ballot }) {
      const promised = state.promised.get(decree) ?? 0;
      if (ballot < promised) return context.reply({ type: 'rejected', decree, ballot, promised });
      state.promised.set(decree, ballot);
      if (state.bug !== 'acceptor-not-saved' && state.bug !== 'promise-not-saved') context.save(state);
      const vote = state.votes.get(decree) ?? null;
      context.reply({ type: 'promise', decree, ballot, vote }, replyOptions(state.bug));
    },
    accept(context, state, { decree, ballot, value }) {
      const promised = state.promised.get(decree) ?? 0;
      if (ballot < promised) return context.reply({ type: 'rejected', decree, ballot, promised });
      state.promised.set(decree, ballot);
      state.votes.set(decree, { ballot, value });
      if (state.bug !== 'acceptor-not-saved') context.save(state);
      context.reply({ type: 'accepted', decree, ballot }, replyOptions(state.bug));
    },
  },
});

function replyOptions(bug: Bug): { beforeDurable?: true } {
  return bug === 'reply-before-sync' ? { beforeDurable: true } : {};
}

interface Attempt {
  readonly ballot: number;
  phase: 'prepare' | 'accept';
  value: string;
  adoptedBallot: number;
  resends: number;
  readonly heard: Set<string>;
}

interface Proposer extends Params {
  round: number;
  readonly attempts: Map<number, Attempt>;
}

function startAttempt(context: PaxosContext, state: Proposer, decree: number, value: string): void {
  const ballot = ++state.round * state.servers.length + state.servers.indexOf(context.node);
  if (state.bug !== 'ballot-not-saved') context.storage.put('round', state.round);
  state.attempts.set(decree, { ballot, phase: 'prepare', value, adoptedBallot: 0, resends: 0, heard: new Set() });
  broadcast(context, state, decree);
}

function broadcast(context: PaxosContext, { servers, attempts }: Proposer, decree: number): void {
  const { phase, ballot, value } = attempts.get(decree)!;
  const message = phase === 'prepare' ? { type: phase, decree, ballot } : { type: phase, decree, ballot, value };
  for (const server of servers) context.send(`${server}/acceptor`, message);
  const delayMs = context.random('backoff').between(RESEND_MS, 2 * RESEND_MS);
  context.setTimer(`resend-${decree}`, delayMs, { type: 'resend', decree });
}

const proposer = actor(Paxos, {
  init: (params: Params): Proposer => ({ ...params, round: 0, attempts: new Map() }),
  recover: ({ cells }, params) => ({ ...params, round: Number(cells.get('round') ?? 0), attempts: new Map() }),
  on: {
    propose: (context, state, { decree, value }) => startAttempt(context, state, decree, value),
    resend(context, state, { decree }) {
      const attempt = state.attempts.get(decree);
      if (attempt === undefined) return;
      if (++attempt.resends > RESENDS) startAttempt(context, state, decree, attempt.value);
      else broadcast(context, state, decree);
    },
    promise(context, state, { decree, ballot, vote }) {
      const attempt = state.attempts.get(decree);
      if (attempt?.ballot !== ballot || attempt.phase !== 'prepare') return;
      if (vote !== null && (vote.ballot > attempt.adoptedBallot || state.bug === 'adopts-any-value')) {
        attempt.adoptedBallot = vote.ballot;
        attempt.value = vote.value;
      }
      if (attempt.heard.add(context.sender).size <= state.servers.length / 2) return;
      attempt.phase = 'accept';
      attempt.heard.clear();
      broadcast(context, state, decree);
    },
    accepted(context, state, { decree, ballot }) {
      const attempt = state.attempts.get(decree);
      if (attempt?.ballot !== ballot || attempt.phase !== 'accept') return;
      if (attempt.heard.add(context.sender).size <= state.servers.length / 2) return;
      state.attempts.delete(decree);
      context.observe({ type: 'decided', decree, value: attempt.value });
    },
    rejected(_context, state, { decree, ballot, promised }) {
      const attempt = state.attempts.get(decree);
      if (attempt?.ballot !== ballot) return;
      state.round = Math.max(state.round, Math.floor(promised / state.servers.length));
      attempt.resends = RESENDS;
    },
  },
});

function agreement(): Monitor {
  const chosen = new Map<unknown, unknown>();
  return {
    watches: ['decided'],
    observe({ observation: { decree, value } }) {
      if (!chosen.has(decree)) chosen.set(decree, value);
      if (chosen.get(decree) === value) return undefined;
      return `decree ${String(decree)} was decided as ${String(chosen.get(decree))} and as ${String(value)}`;
    },
  };
}

/** Two proposers compete for the decree. A third proposes later, and a fourth after the faults have ended. */
function proposals(random: Random, servers: readonly string[], decree: number): WorkItem[] {
  const firstMs = random.between(0, FAULT_MS - 100);
  const times = [firstMs, firstMs + random.between(0, 20), random.between(firstMs, FAULT_MS), FAULT_MS + 500];
  return times.map((atMs, n) => ({
    atMs,
    to: `${servers[random.between(0, servers.length - 1)]}/proposer`,
    message: { type: 'propose', decree, value: `v${n + 1}` },
  }));
}

export function paxos(bug: Bug): Scenario {
  return scenario({
    name: `paxos-${bug ?? 'correct'}`,
    programs: {
      server: (_node, params) => [
        { name: 'acceptor', definition: acceptor, params },
        { name: 'proposer', definition: proposer, params },
      ],
    },
    setup(random) {
      const servers = Array.from({ length: random.between(0, 1) === 0 ? 3 : 5 }, (_, n) => `n${n + 1}`);
      return {
        nodes: servers.map((id) => ({ id, program: 'server', params: { servers, bug } })),
        workload: Array.from({ length: DECREES }, (_, decree) => proposals(random, servers, decree)).flat(),
      };
    },
    faultMs: FAULT_MS,
    healMs: 3_000,
    faults: {},
    properties: { always: { agreement } },
  });
}
