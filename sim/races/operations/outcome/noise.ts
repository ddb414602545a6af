// Learns which values differ by chance, and masks them before outcomes are compared.
//
// The rule: a field that differs between two runs of the same serial order is noise. If `orders.id` is 17 and then 18, it holds
// generated ids, which are renamed. If `orders.created_at` differs, it is ignored. `orders.total` stays the same, so it is compared.
//
// Ids are renamed instead of ignored, so that a comparison still sees which rows refer to each other. A *field* is one value
// in a row, and its *path* is its place, such as `orders.id`.
import { HEADER, type Row } from '../../changes/change-log.js';
import { groupBy, itemAt } from '../../../../runtime/collections/lists.js';
import { daysOf, isRecent, maskedTime, msUntil } from './deadlines.js';
import { flatten, typeOf, type Field, type FlatRow } from './fields.js';
import { evenedOut, jitterMs, lifetimeMsOf } from './lifetimes.js';
import type { RestartedIds } from './restarted-ids.js';
import { fillHoles, templateOf } from './templates.js';

/** What a `Noise` knows, as plain data. */
export type SavedNoise = Readonly<Record<'words' | 'ids' | 'ignored' | 'constants', readonly string[]>> & {
  readonly steady?: readonly string[];
  readonly templates?: readonly (readonly [path: string, templates: readonly string[]])[];
};

interface RunPair {
  readonly isSameBoot: boolean;
  /** Whether the runs are known to write random values. */
  readonly isRandom?: boolean;
}

export const ID_KEY = /(^|[_-])(id|pk)s?$|[a-z]I[dD]s?$|^ID$/;
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
/** Longer values, such as signed tokens and sentences, can be equal merely because they were made in the same second. */
const SHORT_ID = /^\S{1,64}$/;
/**
 * A part of a string counts as an id only if it has this form. A shorter part may be a duration or a code that matches by
 * chance.
 */
const ID_WITHIN_TEXT = /^[\w-]{5,64}$/;
/**
 * A lifetime that is partly random gets a margin of `marginMs`. If two runs differ by more than `smallMs`, it is rounded to days
 * instead.
 */
const JITTER = { marginMs: 150_000, smallMs: 5_000 };
/** Matches a string that may be random: it has six or more word characters, with a digit or a capital among them. */
const RANDOM_PART = /(?=[\w-]*(\d|[a-z][A-Z]))[\w-]{6}/;
/** A deadline is steady if its distance from its write differs by at most this much between two runs. */
const STEADY_MS = 5_000;

export class Noise {
  /** The JSON keys and the parts of names that are the same in each run, such as `cart` in `cart:f81d`. */
  private readonly words: Set<string>;
  /** The paths that hold generated ids. */
  private readonly ids: Set<string>;
  /** The paths that hold times and other values that mean nothing. */
  private readonly ignored: Set<string>;
  /** The paths of the lifetimes that vary by a few seconds. */
  private readonly jittered = new Set<string>();
  /** For each path of times: whether they have had the same distance from their write in all repeated runs. */
  private readonly isSteady: Map<string, boolean>;
  /** The values that existed before a trial or are the same in each, with their paths. They are never renamed. */
  private readonly constants: Set<string>;
  /** For each path: the templates of its strings that contain generated values (see `templates.ts`). */
  private readonly templates: Map<string, readonly string[]>;

  constructor(saved?: SavedNoise) {
    this.words = new Set(saved?.words);
    this.ids = new Set(saved?.ids);
    this.ignored = new Set(saved?.ignored);
    this.constants = new Set(saved?.constants);
    this.templates = new Map(saved?.templates);
    this.isSteady = new Map(saved?.steady?.map((path) => [path, true]));
  }

  /** Returns only the knowledge that masking these rows needs, to be stored with a failure. */
  save(rows: readonly Row[]): SavedNoise {
    const fields = this.fieldsOf(rows);
    const among = (known: Set<string>, used: string[]): string[] => [...new Set(used)].filter((one) => known.has(one));
    const paths = fields.map(({ path }) => path);
    return {
      words: among(this.words, [...wordsOf(rows)]),
      ids: among(this.ids, paths),
      ignored: among(this.ignored, paths),
      constants: among(this.constants, fields.filter(({ path }) => this.ids.has(path)).map(constantOf)),
      steady: [...new Set(paths)].filter((path) => this.isSteady.get(path)),
      templates: [...this.templates].filter(([path]) => paths.includes(path)),
    };
  }

  /** Learns what one run shows by itself: old values, UUIDs, and the time at which a row was written. */
  notice(rows: readonly Row[]): void {
    for (const row of rows) {
      for (const field of this.fieldsOf([row])) {
        if (row.count < 0) this.constants.add(constantOf(field));
        else if (UUID.test(field.text)) this.ids.add(field.path);
        else if (field.type === 'time' && isRecent(field.text, row.writtenMs)) this.ignored.add(field.path);
      }
    }
  }

  /** Learns the noise from the rows of two runs of the same serial order. */
  learn(first: readonly Row[], second: readonly Row[], { isSameBoot, isRandom = false }: RunPair): void {
    const repeated = wordsOf(second);
    for (const word of wordsOf(first)) if (repeated.has(word)) this.words.add(word);
    this.notice([...first, ...second]);
    this.learnJitter(first, second);
    this.learnDeadlines(first, second);
    const secondFields = this.addedByPath(second);
    // A field varies if the second run has as many fields at its path, and none with its value.
    const varying: Field[] = [];
    for (const [path, fields] of this.addedByPath(first)) {
      const texts = new Set(secondFields.get(path)?.map(({ text }) => text));
      this.learnFromPairs(path, fields, secondFields.get(path) ?? []);
      for (const field of fields.filter(({ type }) => type !== 'lifetime')) {
        if (texts.has(field.text)) {
          // Another boot starts its sequences at the same point, so only on the same boot is an equal value a constant.
          if (isSameBoot) this.constants.add(constantOf(field));
        } else if (secondFields.get(path)?.length === fields.length) varying.push(field);
      }
    }
    // A header that varies is no id by itself. It may be a signature, which two requests share if they are sent in one second.
    const isHeader = (path: string): boolean => path.includes(`/${HEADER}`);
    const generated = new Set(
      varying.filter((one) => looksGenerated(one) && !isHeader(one.path)).map(({ text }) => text),
    );
    // A value that looks generated is an id wherever it occurs. Any other difference on one boot may come from the
    // servers' memory, so it stays compared, unless the runs write random values, or it is only in a header or a result.
    for (const { path, type, text } of varying) {
      if (type === 'time') this.ignored.add(path);
      else if (generated.has(text)) this.ids.add(path);
      else if (!isSameBoot || isRandom || isHeader(path) || path.startsWith('result')) this.ignored.add(path);
    }
  }

  /** Whether a field looks random although it is the same in each run, as an id from a replica's start-up does. */
  mayHoldReplicaIds(rows: readonly Row[]): boolean {
    return this.fieldsOf(rows).some((field) => this.mayBeReplicaId(field));
  }

  /** Compares runs on two replicas. A string that is the same in each run of one, and differs on the other, identifies its replica. */
  learnReplicaIds(first: readonly Row[], second: readonly Row[]): void {
    const secondFields = this.addedByPath(second);
    for (const [path, fields] of this.addedByPath(first)) {
      const others = secondFields.get(path) ?? [];
      const isOwn = (field: Field): boolean =>
        this.mayBeReplicaId(field) && !others.some(({ text }) => text === field.text);
      if (others.length !== fields.length || !fields.some(isOwn)) continue;
      this.learnFromPairs(path, fields, others);
      this.ignored.add(path);
    }
  }

  /**
   * Replaces a row's noise, field by field. An ignored field becomes `<time>` or `<varies>`, and a generated
   * id becomes what `rename` returns for it. If a template fits a string, only its holes are replaced. All other fields stay.
   * @param restartedIds These count as generated too.
   */
  mask(row: Row, rename: (id: Field) => string, restartedIds?: RestartedIds): FlatRow {
    return this.flatten(row, (field) => {
      const restarted = restartedIds?.(row, field);
      if (restarted !== undefined) return rename({ ...field, text: restarted });
      if (field.type === 'lifetime')
        return this.ignored.has(field.path) ? `${daysOf(Number(field.text) * 1000)} d` : `${field.text} s`;
      const templates = this.templates.get(field.path) ?? [];
      if (this.ignored.has(field.path)) {
        if (field.type === 'time')
          return maskedTime(field.text, row.writtenMs, row.count > 0 && this.isSteady.get(field.path));
        return fillHoles(templates, field.text, () => '<varies>') ?? '<varies>';
      }
      if (!this.ids.has(field.path) || this.constants.has(constantOf(field))) return field.text;
      const renamed = SHORT_ID.test(field.text) ? rename(field) : undefined;
      const fill = (text: string, index: number): string => {
        // A short string is one id, however many holes it has. Its name goes into the first hole.
        if (renamed !== undefined) return index === 0 ? renamed : '<varies>';
        if (typeOf(text) === 'time') return maskedTime(text, row.writtenMs);
        return ID_WITHIN_TEXT.test(text) ? rename({ ...field, text }) : '<varies>';
      };
      return fillHoles(templates, field.text, fill) ?? renamed ?? '<varies>';
    });
  }

  /** Returns a replacement for each row with a lifetime, in which the lifetimes that count as the same are equal. */
  evenOutLifetimes(rows: readonly Row[]): ReadonlyMap<Row, Row> {
    const compared = [...this.lifetimesByPath(rows)].filter(([path]) => !this.ignored.has(path));
    return new Map(
      compared.flatMap(([path, own]) => [...evenedOut(own, this.jittered.has(path) ? JITTER.marginMs : 0)]),
    );
  }

  /** Learns which lifetimes are partly random. */
  learnJitter(first: readonly Row[], second: readonly Row[]): void {
    const added = (rows: readonly Row[]): ReadonlyMap<string, readonly Row[]> =>
      this.lifetimesByPath(rows.filter(({ count }) => count > 0));
    const secondRows = added(second);
    for (const [path, rows] of added(first)) {
      const others = secondRows.get(path) ?? [];
      if (others.length !== rows.length) continue;
      const mostMs = rows.reduce((most, row, index) => Math.max(most, jitterMs(row, itemAt(others, index))), 0);
      if (mostMs > 0) (mostMs > JITTER.smallMs ? this.ignored : this.jittered).add(path);
    }
  }

  private learnDeadlines(first: readonly Row[], second: readonly Row[]): void {
    const secondDistances = this.distancesByPath(second);
    for (const [path, distances] of this.distancesByPath(first)) {
      const others = secondDistances.get(path) ?? [];
      if (others.length !== distances.length) continue;
      const agree = distances.every(({ ms }, index) => Math.abs(ms - itemAt(others, index).ms) <= STEADY_MS);
      this.isSteady.set(path, agree && this.isSteady.get(path) !== false);
    }
  }

  /** By path: how far each time in the added rows is ahead of its write, with the nearest first. */
  private distancesByPath(rows: readonly Row[]): ReadonlyMap<string, readonly { readonly ms: number }[]> {
    const distances = rows
      .filter(({ count }) => count > 0)
      .flatMap((row) =>
        this.fieldsOf([row])
          .filter(({ type }) => type === 'time')
          .map(({ path, text }) => ({ path, ms: msUntil(text, row.writtenMs ?? NaN) })),
      );
    return groupBy(
      distances.sort((a, b) => a.ms - b.ms),
      ({ path }) => path,
    );
  }

  /** The rows that have a lifetime, by its path, with the shortest first. */
  private lifetimesByPath(rows: readonly Row[]): ReadonlyMap<string, readonly Row[]> {
    const sorted = rows
      .filter((row) => lifetimeMsOf(row) !== undefined)
      .sort((a, b) => (lifetimeMsOf(a) ?? 0) - (lifetimeMsOf(b) ?? 0));
    return groupBy(sorted, (row) => this.fieldsOf([row]).find(({ type }) => type === 'lifetime')?.path ?? '');
  }

  /** Learns the templates of the strings that two runs have at one path. */
  private learnFromPairs(path: string, first: readonly Field[], second: readonly Field[]): void {
    if (first.length !== second.length || first[0]?.type !== 'text') return;
    const [a, b] = [new Set(first.map(({ text }) => text)), new Set(second.map(({ text }) => text))];
    const others = [...b.difference(a)];
    const learnt = [...a.difference(b)].flatMap((text, index) => templateOf(text, others[index] ?? '') ?? []);
    if (learnt.length > 0) this.templates.set(path, [...new Set([...(this.templates.get(path) ?? []), ...learnt])]);
  }

  private mayBeReplicaId(field: Field): boolean {
    return field.type === 'text' && this.constants.has(constantOf(field)) && RANDOM_PART.test(field.text);
  }

  /** The fields of the added rows, by path. A row that was added twice gives its fields twice. */
  private addedByPath(rows: readonly Row[]): ReadonlyMap<string, readonly Field[]> {
    const added = rows.flatMap((row) => Array.from({ length: row.count }, () => row));
    return groupBy(this.fieldsOf(added), ({ path }) => path);
  }

  private fieldsOf(rows: readonly Row[]): readonly Field[] {
    const fields: Field[] = [];
    const collect = (field: Field): string => {
      fields.push(field);
      return '';
    };
    for (const row of rows) this.flatten(row, collect);
    return fields;
  }

  private flatten(row: Row, read: (field: Field) => string): FlatRow {
    return flatten(row, { isWord: (part) => this.words.has(part), read });
  }
}

function constantOf({ path, text }: Field): string {
  return `${path} ${text}`;
}

function wordsOf(rows: readonly Row[]): ReadonlySet<string> {
  const words = new Set<string>();
  // `flatten` serves only as a visitor here. It calls `isWord` for each JSON key and each part of a name.
  const collect = (part: string): boolean => {
    // A part with a digit is probably an id, even if two runs share it.
    if (!/\d/.test(part)) words.add(part);
    return true;
  };
  for (const row of rows) flatten(row, { isWord: collect, read: () => '' });
  return words;
}

/**
 * Whether a value may be a generated id: any string except a short word such as `paid`, or a number under a key such as
 * `order_id`.
 */
function looksGenerated({ type, text, key }: Field): boolean {
  return type === 'text' ? !/^([a-z_ -]{0,15}|[A-Z_]{0,15})$/.test(text) : type === 'number' && ID_KEY.test(key);
}
