// Learns which values in a file differ by chance, and masks them.
//
// The *values* of a line are its numbers, times and ids, and the rest is its *shape*. If a serial order writes `took 5 ms` and its
// varied repeat writes `took 9 ms`, that value is noise in the lines of that shape. It stays compared in `paid 5 cents`.
import { groupBy } from '../../../../runtime/collections/lists.js';
import { MOMENTS_AND_UUIDS } from '../../changes/change-log.js';

/** A line of output, or all that a trial has left in another file. */
export interface FileText {
  /** The file's entry for `accept`. */
  readonly name: string;
  readonly text: string;
}

const VALUE = new RegExp(String.raw`${MOMENTS_AND_UUIDS.source}|[\w-]{16,}|[\w-]*\d[\w.-]*`, 'gi');
/** Unlike two durations or times, two such values are never equal by chance. */
const RANDOM_ID = /^(?=.*[a-z])[\w-]{16,}$/i;

export class FileNoise {
  /** By shape: the indexes of the values that vary. */
  private readonly varying = new Map<string, ReadonlySet<number>>();

  /** Learns from two runs of the same serial order on fresh boots. */
  learn(first: readonly FileText[], second: readonly FileText[]): void {
    const secondByShape = groupBy(second, shapeOf);
    for (const [shape, texts] of groupBy(first, shapeOf)) {
      const [own, others] = [texts.map(valuesOf), (secondByShape.get(shape) ?? []).map(valuesOf)];
      if (own.length !== others.length) continue;
      const column = (all: typeof own, index: number): string => String(all.map((values) => values[index]).sort());
      const indexes = [...(own[0] ?? []).keys()].filter((index) => column(own, index) !== column(others, index));
      this.varying.set(shape, new Set([...indexes, ...(this.varying.get(shape) ?? [])]));
    }
  }

  /**
   * Replaces the noise in the texts of one trial. An id keeps its name and the number of its uses, so that a line with another
   * request's id still differs.
   * @param idNames The names of the ids in the trial's rows.
   */
  mask(texts: readonly FileText[], idNames: ReadonlyMap<string, string>): readonly FileText[] {
    const uses = groupBy(texts.flatMap(valuesOf), (value) => value);
    const masked = (value: string): string => {
      const name = idNames.get(value) ?? (RANDOM_ID.test(value) ? '<new>' : undefined);
      const count = uses.get(value)?.length ?? 0;
      if (name === undefined) return '<varies>';
      return count > 1 ? `${name.slice(0, -1)}, used ${count} times>` : name;
    };
    return texts.map((one) => {
      const varying = this.varying.get(shapeOf(one));
      let index = 0;
      return { ...one, text: one.text.replace(VALUE, (value) => (varying?.has(index++) ? masked(value) : value)) };
    });
  }
}

function shapeOf({ name, text }: FileText): string {
  return `${name}\0${text.replace(VALUE, '\0')}`;
}

function valuesOf({ text }: FileText): readonly string[] {
  return text.match(VALUE) ?? [];
}
