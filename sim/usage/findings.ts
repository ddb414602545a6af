/** Something that a hunt noticed, although no seed failed because of it. */
export interface Finding {
  /** The entry in `accept` that removes this finding. */
  readonly name: string;
  /** Whether it fails the test or the command. Otherwise it is a warning. */
  readonly isFailure: boolean;
  readonly problem: string;
  /** One of several things that can have the same problem, such as a kind of fault. */
  readonly subject?: string;
}

/** Decides which findings fail a hunt. */
export interface FindingOptions {
  /** The names of findings to leave out, in addition to the scenario's `accept`. A failure's message shows its name. */
  readonly accept?: readonly string[] | undefined;
  /** Makes every warning a failure. Default false. */
  readonly failOnWarnings?: boolean | undefined;
}

/** When a kind of finding fails a hunt. Until then, it is a warning. */
const FAILS = Object.freeze({
  // No other seed would change these.
  'broken-check': 'always',
  'ruled-out-fault': 'always',
  'unawaited-error': 'always',
  'wrong-address': 'always',
  'no-seeds': 'always',
  'stale-regression': 'always',
  // A seed that has not run may still reach the check or the fault.
  'idle-check': 'in-whole-hunt',
  'idle-fault': 'in-whole-hunt',
  // Each seed draws only some kinds of faults.
  'undrawn-fault': 'in-long-hunt',
  advice: 'never',
} as const);

export type FindingKind = keyof typeof FAILS;
export const FINDING_KINDS = Object.freeze(Object.keys(FAILS)) as readonly FindingKind[];

/** A finding whose effect on the hunt has not been decided yet. */
export interface Noticed extends Omit<Finding, 'isFailure'> {
  readonly kind: FindingKind;
}

/** From this many seeds on, chance does not explain that a kind of fault was never drawn. */
export const LONG_HUNT_SEEDS = 20;

/** How much of a hunt has run. */
export interface Extent {
  readonly seeds: number;
  /** False for an interrupted hunt, and for a rerun of some of its seeds. */
  readonly isWhole: boolean;
}

export function decideFinding({ kind, ...finding }: Noticed, { seeds, isWhole }: Extent): Finding {
  const fails = {
    always: true,
    'in-whole-hunt': isWhole,
    'in-long-hunt': isWhole && seeds >= LONG_HUNT_SEEDS,
    never: false,
  };
  return { ...finding, isFailure: fails[FAILS[kind]] };
}

export function applyOptions(findings: readonly Finding[], options: FindingOptions): readonly Finding[] {
  const { accept = [], failOnWarnings = false } = options;
  return findings
    .filter(({ name }) => !accept.includes(name))
    .map((finding) => (failOnWarnings ? { ...finding, isFailure: true } : finding));
}

/** Whether a hunt tested too little for a pass to count. */
export function isVacuous(findings: readonly Finding[] = []): boolean {
  return findings.some(({ isFailure }) => isFailure);
}

const SUBJECTS_SHOWN_MAX = 30;

/** Returns one sentence for each problem. */
export function describeFindings(findings: readonly Omit<Finding, 'isFailure'>[]): readonly string[] {
  return [...new Set(findings.map(({ problem }) => problem))].map((problem) => {
    const subjects = findings.flatMap((finding) => (finding.problem === problem ? (finding.subject ?? []) : []));
    const more = subjects.length > SUBJECTS_SHOWN_MAX ? [`and ${subjects.length - SUBJECTS_SHOWN_MAX} more`] : [];
    return subjects.length === 0
      ? problem
      : `${problem}: ${[...subjects.slice(0, SUBJECTS_SHOWN_MAX), ...more].join(', ')}`;
  });
}

export function describeWarnings(findings: readonly Finding[] = []): readonly string[] {
  return describeFindings(findings.filter(({ isFailure }) => !isFailure));
}

/**
 * Describes the findings that fail a hunt. The last line shows how to accept them.
 * @param howToAccept Completes the sentence "If this is intended, …".
 */
export function describeFailures(
  findings: readonly Finding[] = [],
  howToAccept: (names: readonly string[]) => string = addOption,
): readonly string[] {
  const failures = findings.filter(({ isFailure }) => isFailure);
  const names = [...new Set(failures.map(({ name }) => name))];
  return names.length === 0 ? [] : [...describeFindings(failures), `If this is intended, ${howToAccept(names)}`];
}

export function addOption(names: readonly string[]): string {
  const literals = names.map((name) => (/['\\]/.test(name) ? JSON.stringify(name) : `'${name}'`));
  return `add the option accept: [${literals.join(', ')}]`;
}

/** Returns an error as `accept: problem`, or undefined. */
export function validateAccept(accept: unknown = []): string | undefined {
  const isList = Array.isArray(accept) && accept.every((name) => typeof name === 'string' && name !== '');
  return isList ? undefined : "accept: expected a list of the names of findings, such as ['neverInDebt']";
}
