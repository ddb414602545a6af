// Learns which values in a file differ by chance, and masks them.
//
// The *values* of a line are its numbers, times and ids, and the rest is its *shape*. If a serial order writes `took 5 ms` and its
// varied repeat writes `took 9 ms`, that value is noise in the lines of that shape. It stays compared in `paid 5 cents`.
import { getOrInsert, groupBy, itemAt } from '../../../../runtime/collections/lists.js';
import { MOMENTS_AND_UUIDS } from '../../changes/change-log.js';
import { typeOf } from './fields.js';
import { fillHoles, templateOf } from './templates.js';

/** A line of output, or all that a trial has left in another file. */
export interface FileText {
  /** The file's entry for `accept`. */
  readonly name: string;
  readonly text: string;
}

const VALUE = new RegExp(String.raw`${MOMENTS_AND_UUIDS.source}|[\w-]{16,}|[\w-]*\d[\w.-]*`, 'gi');
/** Unlike two durations or times, two such values are never equal by chance. */
const RANDOM_ID = /^(?=.*[a-z])[\w-]{16,}$/i;

/** The length of such a number means nothing, and neither do the digits that two runs share. */
const DURATION = /^\d{1,5}(\.\d+)?[a-z]{0,2}$/;
/** The text before the id of a request, as in `"id":` or `reqId=`. */
const ID_LABEL = /(\b[iI][dD]|_id|[a-z]I[dD])\W{1,4}$/;
/** A port that the system has chosen for a client, as in `remotePort=32768`. Serial requests share a connection, and so never show that it varies. */
const CLIENT_PORT = /(?<=(?:[\W_]port|[a-z]Port)\W{1,4})(?:3[2-9]|[45]\d|60)\d{3}\b/g;
/** A random value is taken for several if it is this much longer than another, as a factor and in characters. */
const LONGER = { factor: 1.3, characters: 4 };

export interface MaskedText extends FileText {
  /** The values that were masked. */
  readonly hidden: readonly string[];
}

export class FileNoise {
  /** By shape and index: the templates of each value that varies. Without a template, all of the value is masked. */
  private readonly varying = new Map<string, Map<number, Set<string>>>();

  /**
   * Learns from two runs of the same serial order. If the second has run on a used boot, only its ids count, such as a request
   * counter. Any other value may be data that the server keeps in memory.
   */
  learn(first: readonly FileText[], second: readonly FileText[], { isUsed = false } = {}): void {
    const secondByShape = groupBy(second, shapeOf);
    for (const [shape, texts] of groupBy(first, shapeOf)) {
      const [own, others] = [texts.map(valuesOf), (secondByShape.get(shape) ?? []).map(valuesOf)];
      if (own.length !== others.length) continue;
      const varying = getOrInsert(this.varying, shape, () => new Map<number, Set<string>>());
      for (const [index, before] of shape.split('\0').slice(1, -1).entries()) {
        const column = (all: typeof own): string[] => all.map((values) => itemAt(values, index));
        const [a, b] = [column(own), column(others)];
        if (String(a.toSorted()) === String(b.toSorted()) || (isUsed && !ID_LABEL.test(before))) continue;
        const templates = getOrInsert(varying, index, () => new Set<string>());
        const template = DURATION.test(itemAt(a, 0)) ? undefined : templateOf(itemAt(a, 0), itemAt(b, 0));
        if (template !== undefined) templates.add(template);
      }
    }
  }

  /**
   * Replaces the noise in the texts of one trial. An id keeps its name and the number of its uses, so that a line with another
   * request's id still differs.
   * @param idNames The names of the ids in the trial's rows.
   */
  mask(texts: readonly FileText[], idNames: ReadonlyMap<string, string>): readonly MaskedText[] {
    const uses = groupBy(texts.flatMap(valuesOf), (value) => value);
    const nameOf = (value: string): string => {
      const name = idNames.get(value) ?? (RANDOM_ID.test(value) ? '<new>' : undefined);
      const count = uses.get(value)?.length ?? 0;
      if (name === undefined) return '<varies>';
      return count > 1 ? `${name.slice(0, -1)}, used ${count} times>` : name;
    };
    return texts.map((one) => {
      const varying = this.varying.get(shapeOf(one));
      const hidden: string[] = [];
      let index = 0;
      const text = one.text.replace(VALUE, (value) => {
        const templates = varying?.get(index++);
        if (templates === undefined) return value;
        hidden.push(value);
        const fill = (hole: string): string => idNames.get(hole) ?? nameOf(value);
        return fillHoles([...templates], value, fill) ?? nameOf(value);
      });
      return { ...one, text, hidden };
    });
  }
}

/** Whether two equal texts hide about as much. Two random values without a separator look like one that is twice as long. */
export function hideAlike(a: MaskedText, b: MaskedText): boolean {
  return a.hidden.every((value, index) => {
    const pair = [value, b.hidden[index] ?? ''];
    const [shorter = 0, longer = 0] = pair.map(({ length }) => length).sort((x, y) => x - y);
    const isLonger = longer >= shorter * LONGER.factor && longer >= shorter + LONGER.characters;
    return !isLonger || pair.every((one) => DURATION.test(one));
  });
}

export function withoutClientPorts(text: string): string {
  return text.replace(CLIENT_PORT, '<port>');
}

/** Equal for texts of one file that differ only in their times. */
export function timelessKey({ name, text }: FileText): string {
  return `${name}\0${text.replace(VALUE, (value) => (typeOf(value) === 'time' ? '\0' : value))}`;
}

function shapeOf({ name, text }: FileText): string {
  return `${name}\0${text.replace(VALUE, '\0')}`;
}

function valuesOf({ text }: FileText): readonly string[] {
  return text.match(VALUE) ?? [];
}
