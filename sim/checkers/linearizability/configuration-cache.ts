const RECORDS_MAX = 4_000_000;
const WORDS_MAX = 64_000_000;
const EMPTY = 0;
/**
 * The number of 32-bit integers at the start of each cache record: `hash`, `state`, `low`, `high - low` and `openHigh`.
 * They are followed by `words[low..high)` and `openWords[0..openHigh)`.
 */
const HEADER = 5;

/** A point in the search: the set of operations linearized so far, and the resulting model state. */
export interface Configuration {
  /** A hash of the set of operations. */
  hash: number;
  state: number;
  /** A bitset with one bit per completed operation. A bit is set if the operation is linearized. */
  readonly words: Int32Array;
  /** All elements of `words` below this index have every bit set. */
  low: number;
  /** All elements of `words` from this index on are zero. */
  high: number;
  /** A bitset with one bit per operation with an unknown outcome. A bit is set if the operation is linearized. */
  readonly openWords: Int32Array;
  /** All elements of `openWords` from this index on are zero. */
  openHigh: number;
}

/**
 * The set of search states (`Configuration`) that have already been explored. Each state includes a bitset of
 * linearized operations, which typically looks like 111…1011000…0. To save memory, the leading ones and trailing zeros
 * are not stored. A full cache stops adding entries, which slows the search but does not affect the result.
 */
export class ConfigurationCache {
  /** A hash table with linear probing. A slot is EMPTY, or holds the position of a record in `arena`. */
  private slots = new Int32Array(64);
  private arena = new Int32Array(256);
  /** The next free position in `arena`. It starts at 1, because 0 is EMPTY. */
  private end = 1;
  private records = 0;

  /** @returns false if the configuration was already in the cache. */
  add(configuration: Configuration): boolean {
    const mixed = mix(configuration.hash, configuration.state);
    let slot = mixed & (this.slots.length - 1);
    for (;;) {
      const record = this.slots[slot] ?? EMPTY;
      if (record === EMPTY) break;
      if (this.arena[record] === mixed && this.isSame(record, configuration)) return false;
      slot = (slot + 1) & (this.slots.length - 1);
    }
    const length = HEADER + (configuration.high - configuration.low) + configuration.openHigh;
    if (this.records >= RECORDS_MAX || this.end + length > WORDS_MAX) return true;
    this.slots[slot] = this.store(length, mixed, configuration);
    if (++this.records * 2 > this.slots.length) this.growSlots();
    return true;
  }

  private isSame(record: number, { state, words, low, high, openWords, openHigh }: Configuration): boolean {
    const { arena } = this;
    if (arena[record + 1] !== state || arena[record + 2] !== low) return false;
    if (arena[record + 3] !== high - low || arena[record + 4] !== openHigh) return false;
    let at = record + HEADER;
    for (let word = low; word < high; word++) if (arena[at++] !== words[word]) return false;
    for (let word = 0; word < openHigh; word++) if (arena[at++] !== openWords[word]) return false;
    return true;
  }

  private store(length: number, mixed: number, configuration: Configuration): number {
    if (this.end + length > this.arena.length) this.growArena(length);
    const { state, words, low, high, openWords, openHigh } = configuration;
    const { arena, end: record } = this;
    arena[record] = mixed;
    arena[record + 1] = state;
    arena[record + 2] = low;
    arena[record + 3] = high - low;
    arena[record + 4] = openHigh;
    let at = record + HEADER;
    for (let word = low; word < high; word++) arena[at++] = words[word] ?? 0;
    for (let word = 0; word < openHigh; word++) arena[at++] = openWords[word] ?? 0;
    this.end = at;
    return record;
  }

  private growArena(length: number): void {
    const grown = new Int32Array(Math.max(this.arena.length * 2, this.end + length));
    grown.set(this.arena);
    this.arena = grown;
  }

  private growSlots(): void {
    const old = this.slots;
    this.slots = new Int32Array(old.length * 2);
    for (const record of old) {
      if (record === EMPTY) continue;
      let slot = (this.arena[record] ?? 0) & (this.slots.length - 1);
      while (this.slots[slot] !== EMPTY) slot = (slot + 1) & (this.slots.length - 1);
      this.slots[slot] = record;
    }
  }
}

/** Combines two integers into a hash, with the multipliers of MurmurHash3. */
export function mix(hash: number, state: number): number {
  let mixed = Math.imul(hash ^ Math.imul(state + 1, 0x9e3779b1), 0x85ebca6b);
  mixed ^= mixed >>> 15;
  return Math.imul(mixed, 0xc2b2ae35) ^ (mixed >>> 13);
}
