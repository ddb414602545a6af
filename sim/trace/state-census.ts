import type { Plain } from '../../runtime/schema/data.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { foldWord, finishHash, hashText } from '../fate.js';
import type { Scenario } from '../scenario.js';
import type { Setup } from '../setup.js';
import { getOrInsert } from '../../runtime/collections/lists.js';
import type { StateAbstraction } from './state-abstraction.js';

/**
 * The maximum number of states counted per run. A scenario that reaches this limit defines its abstract states too
 * finely.
 */
const STATES_PER_RUN_MAX = 20_000;
/** Alphabetic strings up to this length are treated as enum values. All other strings are assumed to be ids. */
const ENUM_TEXT_MAX = 24;
const ENUM_TEXT = /^[A-Za-z][A-Za-z-]*$/;
const WORDS_MAX = 1_000;
/**
 * Stored in the `words` cache for a string that is not an enum value. Real entries are integer hashes, so 0.5 cannot be
 * mistaken for one.
 */
const NO_WORD = 0.5;
const LOCAL = 0x6c6f6361;
const NEXT_ON_NODE = 0x6e657874;
const NEXT_ELSEWHERE = 0x656c7365;

const RECENT = 4096;

/** Hashes of a node's role and of its last observation. */
interface Place {
  readonly role: number;
  last: number;
}

/** Collects the abstract states that one run reaches, as 32-bit hashes of their keys. */
export class StateCensus {
  private readonly found = new Set<number>();
  private readonly abstraction: StateAbstraction | undefined;
  private readonly byDefault: DefaultAbstraction;

  constructor(scenario: Scenario, setup: Setup) {
    this.abstraction = scenario.abstractState?.(setup);
    this.byDefault = new DefaultAbstraction(setup);
  }

  observe(record: ObservedRecord): void {
    const { found, abstraction } = this;
    if (found.size >= STATES_PER_RUN_MAX) return;
    if (abstraction === undefined) this.byDefault.addStates(record, found);
    else for (const key of abstraction.keysOf(record)) found.add(hashText(key) >>> 0);
  }

  /** In ascending order. */
  states(): readonly number[] {
    return [...this.found].sort((a, b) => a - b);
  }
}

/**
 * Measures coverage for scenarios that do not define `abstractState`. Each observation yields up to three abstract
 * states. The first is its type and fields, with ids dropped and numbers rounded to a power of two. The second pairs
 * its type with the type of the node's previous observation. The third pairs its type with that of the run's previous
 * observation, if another node emitted it. Nodes are identified only by role, so the same behaviour on n1 and n2 counts
 * once.
 */
class DefaultAbstraction {
  private readonly places = new Map<string, Place>();
  private readonly texts = new Map<string, number>();
  private readonly words = new Map<string, number>();
  /** A direct-mapped cache of recently added states. Most observations repeat a recent state. */
  private readonly recent = new Float64Array(RECENT).fill(-1);
  private lastPlace: Place | undefined;

  constructor(setup: Setup) {
    for (const { id, role } of setup.nodes) this.places.set(id, { role: hashText(role), last: 0 });
  }

  addStates({ node, observation }: ObservedRecord, found: Set<number>): void {
    const place = this.places.get(node);
    if (place === undefined) return;
    const { lastPlace } = this;
    const type = foldWord(place.role, this.hashOf(observation.type));
    let local = foldWord(LOCAL, type);
    for (const field in observation) {
      if (field === 'type') continue;
      const bucket = this.bucketOf(observation[field] as Plain);
      if (bucket !== undefined) local = foldWord(foldWord(local, this.hashOf(field)), bucket);
    }
    this.add(finishHash(local), found);
    this.add(finishHash(foldWord(foldWord(NEXT_ON_NODE, place.last), type)), found);
    if (place !== lastPlace) {
      this.add(finishHash(foldWord(foldWord(NEXT_ELSEWHERE, lastPlace?.last ?? 0), type)), found);
    }
    place.last = type;
    this.lastPlace = place;
  }

  private add(state: number, found: Set<number>): void {
    const at = state & (RECENT - 1);
    if (this.recent[at] === state) return;
    this.recent[at] = state;
    found.add(state);
  }

  /** Maps a value to a small number. Returns undefined for values that are not state: ids, bytes and objects. */
  private bucketOf(value: Plain): number | undefined {
    if (typeof value === 'number') return bucketOfNumber(value);
    if (typeof value === 'boolean') return value ? 1 : 2;
    if (value === null) return 3;
    if (typeof value === 'string') return this.bucketOfText(value);
    return Array.isArray(value) ? 64 + bucketOfNumber(value.length) : undefined;
  }

  private bucketOfText(text: string): number | undefined {
    if (text.length > ENUM_TEXT_MAX) return undefined;
    const known = this.words.get(text);
    if (known !== undefined) return known === NO_WORD ? undefined : known;
    const hash = ENUM_TEXT.test(text) ? hashText(text) : NO_WORD;
    if (this.words.size < WORDS_MAX) this.words.set(text, hash);
    return hash === NO_WORD ? undefined : hash;
  }

  private hashOf(text: string): number {
    return getOrInsert(this.texts, text, () => hashText(text));
  }
}

/** Buckets by sign and magnitude: 0, 1, 2 to 3, 4 to 7, and so on. All values above 65,535 share a bucket. */
export function bucketOfNumber(value: number): number {
  const magnitude = Math.min(17, 32 - Math.clz32(Math.min(0xffff_ffff, Math.floor(Math.abs(value)))));
  return value < 0 ? 32 + magnitude : magnitude;
}
