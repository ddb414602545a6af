import { closeSync, existsSync, fsyncSync, ftruncateSync, openSync, statSync, writeFileSync } from 'node:fs';
import { asPlain, type Plain } from '../../../runtime/schema/data.js';
import { t, type Type } from '../../../runtime/schema/schema.js';
import { BadInputError } from '../../artifact/bad-input.js';
import { FILE_BYTES_MAX, readLimited } from '../../artifact/limited-file.js';
import { fromJson, toJson } from '../../artifact/plain-json.js';
import { writeAtomically } from '../../artifact/atomic-write.js';
import { StateDictionary } from './packed-states.js';
import type { SeedOutcome } from '../outcomes/seed-outcome.js';
import { append } from '../../../runtime/collections/lists.js';

const FORMAT = 'orrery-hunt';
const VERSION = 1;
const SYNC_EVERY_MS = 2_000;

/** The settings that determine a hunt's outcome, by name. A hunt can only resume if all of them match. */
export type HuntIdentity = Readonly<Record<string, string>>;

const header = t.object({ format: t.oneOf(FORMAT), version: t.int, identity: t.record(t.string) });
const entry = t.object({
  scenario: t.string,
  outcome: t.object({
    run: t.plain as unknown as Type<SeedOutcome['run']>,
    details: t.optional(t.plain as unknown as Type<NonNullable<SeedOutcome['details']>>),
    states: t.optional(t.object({ fresh: t.string, known: t.string })),
    usage: t.optional(t.array(t.string)),
  }),
});

/**
 * A seed's outcome as read from the state file. Its abstract states are unpacked lazily, because there can be thousands
 * of runs.
 */
interface KnownOutcome {
  readonly outcome: SeedOutcome;
  readonly statesOf: (() => NonNullable<SeedOutcome['states']>) | undefined;
}

/**
 * The progress of a hunt, stored in an append-only file. Each finished seed adds a line, and the file is synced every
 * few seconds. If the process dies, only the seeds in flight are lost. A partial last line is detected and truncated.
 */
export class HuntState {
  private syncedMs = performance.now();
  private isDirty = false;
  private hasWriteFailed = false;

  private constructor(
    private readonly descriptor: number,
    private readonly known: ReadonlyMap<string, readonly KnownOutcome[]>,
    private readonly dictionary: StateDictionary,
    private readonly onWriteError: (error: unknown) => void,
  ) {}

  /**
   * Resumes the hunt stored in the file, or starts a new one if the file does not exist.
   * @param onWriteError Called once if a write fails, for example on a full disk. The hunt continues without saving its
   * state.
   * @throws BadInputError if the file is damaged or belongs to another hunt.
   */
  static open(file: string, identity: HuntIdentity, onWriteError: (error: unknown) => void): HuntState {
    if (!existsSync(file)) createFile(file, identity);
    const known = new Map<string, KnownOutcome[]>();
    const dictionary = new StateDictionary();
    const wholeBytes = readState(file, identity, dictionary, (scenario, outcome) => {
      append(known, scenario, outcome);
    });
    const descriptor = openSync(file, 'r+');
    if (statSync(file).size > wholeBytes) ftruncateSync(descriptor, wholeBytes);
    closeSync(descriptor);
    return new HuntState(openSync(file, 'a'), known, dictionary, onWriteError);
  }

  /** The outcomes that the file contained when it was opened, in file order. */
  *outcomesOf(scenario: string): Iterable<SeedOutcome> {
    for (const { outcome, statesOf } of this.known.get(scenario) ?? []) {
      yield statesOf === undefined ? outcome : { ...outcome, states: statesOf() };
    }
  }

  /** The number of seeds that the file contained when it was opened. */
  get knownSeeds(): number {
    return [...this.known.values()].reduce((sum, outcomes) => sum + outcomes.length, 0);
  }

  add(scenario: string, outcomes: readonly SeedOutcome[]): void {
    if (outcomes.length === 0) return;
    const lines = outcomes.map(({ states, ...outcome }) => {
      const packed = states === undefined ? {} : { states: this.dictionary.pack(states) };
      return lineOf(asPlain({ scenario, outcome: { ...outcome, ...packed } }));
    });
    this.tryWrite(() => writeFileSync(this.descriptor, lines.join('')));
    this.isDirty = true;
    if (performance.now() - this.syncedMs >= SYNC_EVERY_MS) this.flush();
  }

  /** Syncs all added outcomes to disk. */
  flush(): void {
    if (this.isDirty) this.tryWrite(() => fsyncSync(this.descriptor));
    this.isDirty = false;
    this.syncedMs = performance.now();
  }

  close(): void {
    this.flush();
    closeSync(this.descriptor);
  }

  /**
   * Calls `write`, unless an earlier write has failed. A failed write may have left half a line, which is only
   * recoverable if it stays at the end of the file.
   */
  private tryWrite(write: () => void): void {
    if (this.hasWriteFailed) return;
    try {
      write();
    } catch (error) {
      this.hasWriteFailed = true;
      this.onWriteError(error);
    }
  }
}

function createFile(file: string, identity: HuntIdentity): void {
  writeAtomically(file, lineOf({ format: FORMAT, version: VERSION, identity }));
}

function lineOf(value: Plain): string {
  return `${JSON.stringify(toJson(value))}\n`;
}

/** Reads all complete lines and returns their total size in bytes. */
function readState(
  file: string,
  identity: HuntIdentity,
  dictionary: StateDictionary,
  take: (scenario: string, outcome: KnownOutcome) => void,
): number {
  const text = readLimited(file, FILE_BYTES_MAX);
  const lines = text.slice(0, text.lastIndexOf('\n') + 1).split('\n');
  lines.pop();
  checkHeader(file, lines[0], identity);
  for (const [index, line] of lines.entries()) {
    if (index === 0) continue;
    const { scenario, outcome } = parseLine(file, index + 1, line, entry);
    const { seed, verdict } = outcome.run as Partial<SeedOutcome['run']>;
    if (!Number.isSafeInteger(seed) || typeof verdict !== 'string') throw damaged(file, index + 1, 'invalid outcome');
    const { states, ...rest } = outcome;
    const statesOf = states === undefined ? undefined : dictionary.read(states);
    if (states !== undefined && statesOf === undefined) throw damaged(file, index + 1, 'invalid states');
    take(scenario, { outcome: rest, statesOf });
  }
  return Buffer.byteLength(lines.join('\n')) + 1;
}

function checkHeader(file: string, line: string | undefined, identity: HuntIdentity): void {
  const found = parseLine(file, 1, line ?? '', header);
  if (found.version !== VERSION) throw damaged(file, 1, `unsupported version ${found.version} (supported: ${VERSION})`);
  for (const name of new Set([...Object.keys(identity), ...Object.keys(found.identity)])) {
    const [then, now] = [found.identity[name] ?? 'absent', identity[name] ?? 'absent'];
    if (then === now) continue;
    throw new BadInputError(
      `${file}: this hunt was started with ${name} ${then}, but it is now ${now}; resume with the original settings, or use another file`,
    );
  }
}

function parseLine<T>(file: string, number: number, line: string, type: Type<T>): T {
  let data: unknown;
  try {
    data = JSON.parse(line);
  } catch (error) {
    throw damaged(file, number, (error as Error).message);
  }
  const decoded = fromJson(data);
  const fault = 'fault' in decoded ? decoded.fault : type.check(decoded.value, '$');
  if (fault !== undefined) throw damaged(file, number, fault);
  return (decoded as { value: unknown }).value as T;
}

function damaged(file: string, line: number, why: string): BadInputError {
  return new BadInputError(
    `${file}: line ${line}: ${why}; the file is damaged or is not a hunt state, so use another file`,
  );
}
