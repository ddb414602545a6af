import { nodeOf } from '../../runtime/actor/address.js';
import { FaultSchedule } from '../faults/fault-schedule.js';
import type { FaultPlan } from '../faults/plan.js';
import { faultEntry } from '../faults/registry.js';
import type { ResolvedTarget } from '../faults/world-control.js';
import type { RunResult, TraceRecord } from '../run.js';

/**
 * What each injected fault hit, by the fault's name. Saved regressions store these strings, so their form is fixed:
 * - `TYPE from NODE to NODE`: a message that the fault dropped, or may have affected on its links or nodes while it lasted.
 * - `NODE after ACTOR: TYPE`: the last turn of a node before the fault, or else `NODE before its first turn`.
 * - `NODE after observing TYPE`: the last observation of that node.
 *
 * They contain no times or step numbers, because almost every change to the code shifts those.
 */
export type FaultHits = Readonly<Record<string, readonly string[]>>;

/** These faults drop a random part of the traffic, so only a lost message counts as a hit. */
const DROPPING_FAULTS: ReadonlySet<string> = new Set(['drop', 'corrupt', 'partition-partial']);
/** For these faults, only a repeated message is a hit. */
const COPYING_FAULTS: ReadonlySet<string> = new Set(['duplicate', 'replay']);

interface Injection {
  readonly name: string;
  readonly fault: string;
  readonly target: ResolvedTarget;
  /** The only message type that the fault affects, if its parameters name one. */
  readonly type: string | undefined;
  readonly fromUs: number;
  untilUs: number;
  readonly hits: Set<string>;
}

/** Finds what the faults of a run hit. The run must have kept its trace. */
export function faultHitsOf({ plan, setup, trace = [] }: RunResult): FaultHits {
  const schedule = new FaultSchedule(plan, setup);
  const indexes = new Map<string | undefined, number>(setup.nodes.map(({ id }, index) => [id, index]));
  const injections = new Map<string, Injection>();
  const lastTurns = new Map<string, string>();
  const lastObservations = new Map<string, string>();
  const makesCopies = plan.faults.some(({ fault }) => COPYING_FAULTS.has(fault));
  const delivered = new Set<string>();
  const inject = ({ name, fault, atUs, triggeredBy }: TraceRecord & { readonly kind: 'fault' }): void => {
    const planned = plan.faults.find((one) => one.name === name);
    if (planned === undefined) return;
    const entry = faultEntry(fault);
    const target = schedule.resolve(planned.target, entry, indexes.get(triggeredBy));
    const hits = new Set<string>();
    for (const { id } of target.nodes.map((index) => setup.nodes[index]!)) {
      hits.add(lastTurns.has(id) ? `${id} after ${lastTurns.get(id)}` : `${id} before its first turn`);
      if (lastObservations.has(id)) hits.add(`${id} after observing ${lastObservations.get(id)}`);
    }
    const type = typeof planned.params['type'] === 'string' ? planned.params['type'] : undefined;
    injections.set(name, { name, fault, target, type, fromUs: atUs, untilUs: entry.lasts ? Infinity : atUs, hits });
  };
  for (const record of trace) {
    if (record.kind === 'step') lastTurns.set(record.node, record.what);
    else if (record.kind === 'observation') {
      // The simulator's own observations, such as `node-crashed`, have no actor.
      if (record.record.actor !== '') lastObservations.set(record.record.node, record.record.observation.type);
    } else if (record.kind !== 'fault') {
      const [from, to] = [nodeOf(record.from), nodeOf(record.to)];
      const isCopy =
        makesCopies &&
        record.kind === 'delivery' &&
        delivered.size === delivered.add(`${from} ${record.sentAtUs} ${record.sequence}`).size;
      for (const { name, fault, target, type = record.type, fromUs, untilUs, hits } of injections.values()) {
        const mayAffect = COPYING_FAULTS.has(fault) ? isCopy : !DROPPING_FAULTS.has(fault);
        const isHit =
          record.kind === 'lost'
            ? record.by === name
            : mayAffect &&
              record.type === type &&
              record.sentAtUs >= fromUs &&
              record.sentAtUs < untilUs &&
              covers(target, indexes.get(from), indexes.get(to));
        if (isHit) hits.add(`${record.type} from ${from} to ${to}`);
      }
    } else if (record.what === 'do') inject(record);
    else if (injections.has(record.name)) injections.get(record.name)!.untilUs = record.atUs;
  }
  return Object.fromEntries([...injections].map(([name, { hits }]) => [name, [...hits]]));
}

function covers({ nodes, links }: ResolvedTarget, sender = -1, receiver = -1): boolean {
  if (sender === receiver) return false;
  return nodes.includes(receiver) || links.some(({ from, to }) => from.includes(sender) && to.includes(receiver));
}

/** Returns the names of the faults that were never injected, or that hit nothing. */
export function idleFaults({ faults }: FaultPlan, hits: FaultHits): readonly string[] {
  return faults.map(({ name }) => name).filter((name) => !Object.hasOwn(hits, name) || hits[name]!.length === 0);
}

/** Returns the saved hits that a replay lacks. New hits do not matter: a run that passes lasts longer than one that fails. */
export function missedHits(saved: FaultHits, replayed: FaultHits): FaultHits {
  const missed = Object.entries(saved).map(([name, hits]) => {
    const current = new Set(Object.hasOwn(replayed, name) ? replayed[name] : []);
    return [name, hits.filter((hit) => !current.has(hit))] as const;
  });
  return Object.fromEntries(missed.filter(([, hits]) => hits.length > 0));
}
