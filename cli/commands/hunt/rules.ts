import { createHash } from 'node:crypto';
import { readPlan } from '../../../sim/artifact/plan-file.js';
import type { HuntFrame } from '../../../sim/hunt/files/document.js';
import type { HuntIdentity } from '../../../sim/hunt/files/hunt-state.js';
import type { HuntOptions } from '../../../sim/hunt/hunt.js';
import { findStrategy, isSeedStrategy, type ExhaustiveBounds } from '../../../sim/exploration/choose-strategy.js';
import { ROUND_STRATEGIES, SEED_STRATEGIES, type StrategyName } from '../../../sim/exploration/strategy.js';
import { parseSeedRange } from '../../../sim/hunt/seed-range.js';
import { parseShard } from '../../../sim/hunt/shard.js';
import type { ArtifactLimits, MadeBy } from '../../../sim/artifact/artifact.js';
import type { RunSettings } from '../../../sim/saved-run/failure-artifact.js';
import { SEED_TIMEOUT_S } from '../../../sim/hunt/seed-timeout.js';
import type { HuntFlags } from './flags.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import { checkOutputFile, checkOutputFolder } from '../../files/output-path.js';
import { formatPlacement, parsePlacement } from '../../runs/placement.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { seedCountOf, workerCountOf } from './workers.js';

/** The maximum number of seeds with `--json`. A limit is needed because the whole JSON result is built in memory. */
const DOCUMENT_SEEDS_MAX = 1_000_000;

export type Rules = Omit<HuntOptions, 'scenarios'>;

/**
 * Validates the command's options and converts them to hunt options.
 * @throws UsageError or BadInputError if an option is invalid.
 */
export function huntRules(flags: HuntFlags): Rules {
  const seeds = parseSeedRange(flags.seeds);
  const shard = flags.shard === undefined ? undefined : parseShard(flags.shard);
  if (needsDocuments(flags) && seedCountOf(flags) > DOCUMENT_SEEDS_MAX) {
    const option = flags.json === undefined ? '--report' : '--json';
    throw new UsageError(`${option} supports at most ${DOCUMENT_SEEDS_MAX} seeds. Split the hunt with --shard.`);
  }
  if (flags.collect !== undefined && flags.keepGoing === true) {
    throw new UsageError(
      '--collect and --keep-going cannot be combined: --collect stops after n failures, and --keep-going never stops early',
    );
  }
  if (flags.failOnWarnings === true && shard !== undefined) {
    throw new UsageError(
      '--fail-on-warnings needs the results of all shards. Pass it to `orrery hunt --merge` instead.',
    );
  }
  const placement = parsePlacement(flags.placement);
  const explore = parseStrategy(flags);
  checkOutputFile('--json', flags.json);
  checkFrom(flags);
  checkOutputFile('--report', flags.report);
  checkOutputFile('--resume', flags.resume);
  checkOutputFolder('--out', flags.out);

  return {
    seeds,
    placement,
    ...(shard === undefined ? {} : { shard }),
    workers: workerCountOf(flags),
    ...(flags.plan === undefined ? {} : { plan: readPlan(flags.plan) }),
    explore,
    accept: flags.accept,
    failOnWarnings: flags.failOnWarnings,
    isByCause: flags.byCause === true,
    bounds: boundsOf(flags),
    failuresWanted: flags.keepGoing === true ? Infinity : (flags.collect ?? 1),
    verify: flags.verify === undefined ? 'tenth' : flags.verify ? 'all' : 'none',
    isGuarded: flags.guard,
    limits: { timeoutMs: flags.seedTimeout * 1000, ...limitsOf(flags) },
    ...(flags.timeBudget === undefined ? {} : { timeBudgetMs: flags.timeBudget }),
  };
}

export function needsDocuments({ json, report }: HuntFlags): boolean {
  return json !== undefined || report !== undefined;
}

function checkFrom({ from, fromMs, plan, explore, shard, resume }: HuntFlags): void {
  if (from === undefined) {
    if (fromMs !== undefined) throw new UsageError('--from-ms requires --from ARTIFACT');
  } else if (plan !== undefined || explore !== 'swarm') {
    throw new UsageError('--from cannot be combined with --plan or --explore');
  } else if (fromMs === undefined && (shard ?? resume) !== undefined) {
    throw new UsageError(
      '--from requires --from-ms with --shard or --resume, so that all parts of the hunt branch at the same moment',
    );
  }
}

/**
 * Returns a suffix that identifies the `--from` and `--by-cause` settings, or '' if neither is used. Saved results
 * include the suffix, so that a hunt cannot be resumed or merged with different settings.
 */
function variantOf({ from, isByCause }: Rules): string {
  return `${from === undefined ? '' : ` --from ${hashOf(from)}`}${isByCause === true ? ' --by-cause' : ''}`;
}

function hashOf(value: object): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex');
}

/**
 * Returns the settings that are saved with a failure. They cover the assignment of nodes to threads, the resource
 * limits and the detection of nondeterministic calls.
 */
export function runSettingsOf(flags: HuntFlags): RunSettings {
  const { placement, guard } = flags;
  const limits = limitsOf(flags);
  return {
    placement: formatPlacement(parsePlacement(placement)),
    ...(Object.keys(limits).length === 0 ? {} : { limits }),
    ...(guard ? {} : { isGuarded: false }),
  };
}

/** The limits that differ from their defaults. */
function limitsOf({ seedTimeout, maxSteps, seedMemory: memoryMb }: HuntFlags): ArtifactLimits {
  return {
    ...(seedTimeout === SEED_TIMEOUT_S ? {} : { timeoutMs: seedTimeout * 1000 }),
    ...(maxSteps === undefined ? {} : { maxSteps }),
    ...(memoryMb === undefined ? {} : { memoryMb }),
  };
}

/** The options needed to replay a seed when no artifact was written. */
export function optionsForReplay({ plan, guard, seedTimeout, maxSteps, seedMemory }: HuntFlags): readonly string[] {
  return [
    ...(plan === undefined ? [] : ['--plan', plan]),
    ...(guard ? [] : ['--no-guard']),
    ...(seedTimeout === SEED_TIMEOUT_S ? [] : ['--seed-timeout', String(seedTimeout)]),
    ...(maxSteps === undefined ? [] : ['--max-steps', String(maxSteps)]),
    ...(seedMemory === undefined ? [] : ['--seed-memory', String(seedMemory)]),
  ];
}

/**
 * Parses `--explore`, and rejects options that conflict with the chosen strategy. A strategy such as `coverage` uses
 * earlier results to choose the next faults. It therefore cannot be combined with `--shard`, `--resume` or `--plan`.
 */
function parseStrategy({ explore: text, shard, resume, plan, placement, ...bounds }: HuntFlags): StrategyName {
  const strategy = findStrategy(text);
  if (strategy === undefined) {
    const known = [...SEED_STRATEGIES, ...ROUND_STRATEGIES].join(', ');
    throw new UsageError(`--explore ${JSON.stringify(text)}: use one of ${known}`);
  }
  if (strategy !== 'exhaustive' && (bounds.exploreEvents ?? bounds.exploreCrashes) !== undefined) {
    throw new UsageError('--explore-events and --explore-crashes require --explore exhaustive');
  }
  if (plan !== undefined && strategy === 'random') {
    throw new UsageError(
      '--explore random generates its own fault plans. Remove --plan, or use --explore swarm or pct.',
    );
  }
  if (isSeedStrategy(strategy)) return strategy;
  const odd = Object.entries({ '--shard': shard, '--resume': resume, '--plan': plan }).find(
    ([, given]) => given !== undefined,
  );
  if (odd !== undefined) {
    throw new UsageError(
      `${odd[0]} cannot be combined with --explore ${strategy}, which chooses each run from earlier results. Remove one of them, or use one of ${SEED_STRATEGIES.join(', ')}.`,
    );
  }
  if (strategy === 'exhaustive' && placement !== 'inline') {
    throw new UsageError(
      '--explore exhaustive requires --placement inline, because it inspects the messages in flight',
    );
  }
  return strategy;
}

function boundsOf({ exploreEvents, exploreCrashes }: HuntFlags): ExhaustiveBounds {
  return {
    ...(exploreEvents === undefined ? {} : { eventsMax: exploreEvents }),
    ...(exploreCrashes === undefined ? {} : { crashesMax: exploreCrashes }),
  };
}

/** The fields shared by the JSON results of all scenarios in a hunt. */
export function huntFrame(rules: Rules, madeBy: MadeBy): HuntFrame {
  const { seeds, shard, placement, failuresWanted, explore } = rules;
  const { orrery, zoneData, build } = madeBy;
  return {
    placement: formatPlacement(placement),
    seeds,
    failuresWanted,
    ...(explore === undefined ? {} : { explore }),
    build: `${orrery} ${zoneData} ${build}${variantOf(rules)}`,
    ...(shard === undefined ? {} : { shard }),
  };
}

/** The settings that must match for a hunt to be resumed. The keys are stored in the `--resume` file. */
export function huntIdentity(rules: Rules, scenarios: readonly OpenedScenario[], madeBy: MadeBy): HuntIdentity {
  const { seeds, shard, placement, plan, failuresWanted, verify, isGuarded, limits } = rules;
  const named = scenarios.map(({ text, origin }) => (origin.kind === 'file' ? `${text} (${origin.hash})` : text));
  return {
    'the scenarios': named.join(', '),
    '--seeds': `${seeds.first}..${seeds.last}`,
    '--shard': shard === undefined ? '1/1' : `${shard.index}/${shard.of}`,
    '--placement': formatPlacement(placement),
    '--plan': plan === undefined ? 'none' : hashOf(plan),
    'failures to collect': String(failuresWanted),
    '--explore': `${rules.explore ?? 'swarm'}${variantOf(rules)}`,
    '--verify': verify,
    'the guard': isGuarded ? 'on' : 'off',
    limits: JSON.stringify(limits),
    'orrery as': `${madeBy.orrery}, build ${madeBy.build}`,
    'Node as': madeBy.node,
    'zone data as': madeBy.zoneData,
  };
}
