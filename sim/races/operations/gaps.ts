// Lists what a search could not check. Each gap fails the test until it is accepted, because a pass must mean that the code
// was checked. What Orrery only guesses, and what cannot hide a bug, is a warning.
import { basename } from 'node:path';
import { firstOf, groupBy, uniqueBy } from '../../../runtime/collections/lists.js';
import { cutAtDifference } from '../../explanation/format/short-value.js';
import { touchesOf } from '../search/io-calls.js';
import type { Baseline } from './baseline.js';
import type { Operation } from './definition.js';
import { resultsOf } from './report/finding.js';
import type { FileChange } from './trials/file-watch.js';
import { ROUNDS_MAX, stepsOf } from './trials/interruptions.js';
import { describePlace, type Polls, type Trial, type TrialRun } from './trials/trial.js';

export interface Gap {
  /** The name of the operation or check. */
  readonly name: string;
  readonly text: string;
  /** The lines under the text. */
  readonly details?: readonly string[];
  /** The entries that the user can add to `accept` to accept this gap. */
  readonly entries: readonly string[];
}

const LINES_MAX = 4;
const LINE_LENGTH_MAX = 200;

export function unstableGap(name: string, entries: readonly string[]): Gap {
  const reason = `it leaves different data in ${entries.join(', ')} even without concurrency`;
  return { name, text: `${name} cannot be checked, because ${reason}. Make that data repeatable.`, entries };
}

/** @param state The name of the session state, such as `SET role`. */
export function leakGap(name: string, state: string): Gap {
  const text = `${name} left session state on an open connection: ${state}.`;
  return { name, text: `${text} The next request on that connection inherits it.`, entries: [`${name}: ${state}`] };
}

export function unreleasedGap(name: string, run: TrialRun): Gap {
  const servers = [...new Set(run.serversWithUnreleased)].join(', ');
  return {
    name,
    text: `${name} did not release a pooled connection on ${servers}. Repeated requests will exhaust the pool.`,
    details: [`  ${resultsOf(run)}. ${describeTrial(run.trial)}`, '  Release the connection in a finally block.'],
    entries: [`${name}: unreleased connection`],
  };
}

export function longLoopGap(name: string): Gap {
  const reason = `a loop has more than ${ROUNDS_MAX} rounds, and only its first and last ones were interrupted`;
  const text = `${name} was not fully checked, because ${reason}. Give it less data in setup.`;
  return { name, text, entries: [`${name}: long loop`] };
}

/** The gap of an operation that always fails, or that reaches no database or other server. Undefined for any other operation. */
export function untestedGap(name: string, baseline: Baseline): Gap | undefined {
  const [run] = baseline.aloneOf(name).runs;
  const { errorStatus, status = errorStatus, reason } = firstOf(run.results);
  const gap = (part: string, why: string): Gap => ({
    name,
    text: `${name} tested nothing, because ${why}`,
    entries: [`${name}: ${part}`],
  });
  if (!baseline.succeeded.has(name)) {
    const advice = baseline.advice.get(name) ?? [];
    const why = [`it always failed: ${[status, reason].join(' ').trim()}`, ...advice].join('; ');
    return { ...gap('always fails', why), details: databaseErrorLines(run, baseline.idle.polls) };
  }
  if (stepsOf(run, 0, baseline.idle.polls).length > 0) return undefined;
  return gap('reaches nothing', 'it never reached a database or another server.');
}

/** A service rarely puts the database's error in its response. */
function databaseErrorLines({ accesses }: TrialRun, polls: Polls): readonly string[] {
  const failed = accesses.filter(({ shape, reply }) => reply?.errorCode !== undefined && !polls.has(shape));
  return uniqueBy(failed, ({ reply }) => reply?.text)
    .slice(0, LINES_MAX)
    .flatMap(({ database, text, reply }) => [`  ${database}: ${text}`, `    → ${reply?.text}`]);
}

/** The gap of an operation that does not await its response, which cannot arrive within a millisecond. */
export function earlyReturnGap(name: string, baseline: Baseline): Gap | undefined {
  const { startMs, endMs } = firstOf(baseline.aloneOf(name).runs[0].spans);
  if (endMs - startMs > 1) return undefined;
  const text = `${name} returned before its request had a response, so its refusals are not seen. Return the response.`;
  return { name, text, entries: [`${name}: returns early`] };
}

/**
 * The gap of an operation that writes data files. No trial holds a synchronous call, or crashes between two calls on files.
 * Requests that each write a file of their own cannot race, so that file counts only for a marked operation.
 */
export function uninterruptedFilesGap(
  { name, atomic, idempotent }: Operation,
  hasFaults: boolean,
  baseline: Baseline,
): Gap | undefined {
  const { runs } = baseline.aloneOf(name);
  const isMarked = atomic === true || idempotent === true;
  const isInterrupted = isMarked || hasFaults;
  const changes = runs
    .flatMap((run) => (isInterrupted ? (run.fileChanges ?? []) : unheldChangesOf(run)))
    .filter(({ isOutput }) => !isOutput);
  const names = [...groupBy(changes, (file) => file.name)]
    .filter(([, files]) => isMarked || !hasNewPaths(files))
    .map(([entry]) => entry)
    .filter((entry) => !baseline.accepted.applyToName(entry) && !baseline.files.wrong.has(entry));
  if (names.length === 0) return undefined;
  const limit = isInterrupted
    ? 'cannot crash a server between two calls on files'
    : 'checks only asynchronous writes that name the file';
  const reason = `it writes ${names.join(', ')}, and Orrery ${limit}`;
  const text = `${name} was not fully checked, because ${reason}. Check that in a test with assertions and faults.`;
  return { name, text, entries: [`${name}: files`] };
}

/** The changes to files that no asynchronous write of the run names. A call may give a relative path, so only names are compared. */
function unheldChangesOf({ spans, fileChanges = [] }: TrialRun): readonly FileChange[] {
  const calls = spans.flatMap(({ messages }) => messages).filter(({ place }) => place.isFileCall);
  const writes = calls.flatMap(touchesOf).filter(({ mode }) => mode !== 'read');
  const written = new Set(writes.map(({ name }) => basename(name)));
  return fileChanges.filter(({ path }) => !written.has(basename(path)));
}

function hasNewPaths(files: readonly FileChange[]): boolean {
  return files.length > 1 && new Set(files.map(({ path }) => path)).size === files.length;
}

/** The gaps for writes that were left out of the comparison. */
export function uncomparedGaps({ uncompared, idle, accepted }: Baseline): readonly Gap[] {
  const unsupported = [...uncompared].filter(([entry]) => !accepted.applyToName(entry));
  return [
    ...unsupported.map(([entry, name]) => ({
      name,
      text: `${name} wrote to ${entry}, which Orrery cannot compare. Check it in a test with assertions.`,
      entries: [entry],
    })),
    ...[...idle.hiddenWrites].map(([entry, name]) => ({
      name,
      text: `${name} wrote to ${entry}, or a periodic job may have done so with its data.`,
      details: ['  That is not compared, because idle servers keep changing it. Turn their job off for this test.'],
      entries: [entry],
    })),
  ];
}

export function fileGaps({ files }: Baseline): readonly Gap[] {
  const linesOf = (sign: string, texts: readonly string[], others: readonly string[]): string[] => [
    ...texts
      .slice(0, LINES_MAX)
      .map((text, index) => `  ${sign} ${cutAtDifference(text, others[index] ?? '', LINE_LENGTH_MAX)[0]}`),
    ...(texts.length > LINES_MAX ? [`  ${sign} and ${texts.length - LINES_MAX} more lines`] : []),
  ];
  return [...files.wrong].map(([entry, { check, trial, extra, missing }]) => ({
    name: check,
    text: `${check}: no serial order leaves this in ${entry} (+ only in this run, - missing from it)`,
    details: [...linesOf('+', extra, missing), ...linesOf('-', missing, extra), `  ${describeTrial(trial)}`],
    entries: [entry],
  }));
}

/** A gap has no artifact, so this says how it came about. */
function describeTrial({ operations: [name, other], interruption }: Trial): string {
  if (interruption === undefined) return 'No message was delayed or lost.';
  const events = { hold: 'was delayed', reset: 'lost its connection', crash: "met its server's crash" };
  const deep = interruption.kind === 'hold' ? interruption.deep : undefined;
  const [owner, place] = deep?.again === undefined ? [other, deep?.second?.place] : [name, deep.again];
  const then = place === undefined ? '' : ` Then, in ${owner}, ${describePlace(place)} was delayed too.`;
  return `In ${name}, ${describePlace(interruption.place)} ${events[interruption.kind]}.${then}`;
}

export function warningsOf({ idle }: Baseline): readonly string[] {
  const exempted = [...idle.exempted.keys()].filter((entry) => !idle.hiddenWrites.has(entry));
  return exempted.length > 0 ? [`Not compared, because only idle servers change them: ${exempted.join(', ')}.`] : [];
}
