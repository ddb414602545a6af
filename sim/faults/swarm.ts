import type { Random } from '../../runtime/ports.js';
import { randomStream } from '../../runtime/random.js';
import type { Scenario } from '../scenario.js';
import type { Setup } from '../setup.js';
import { familyOf, movesAfter } from './aiming/moves.js';
import { prefersAimedFaults, processPlanOf } from './aiming/process-plan.js';
import { pickOne } from './draws.js';
import { drawAgain, drawFault, paletteOf, planWithinBudget, type FaultPalette } from './palette.js';
import type { FaultEntry } from './fault-entry.js';
import type { FaultPlan, PlannedFault } from './plan.js';
import { earlySnapshotsOf, isProcessCluster, REPLICATED } from './raft-groups.js';
import { faultEntry, faultFamilies } from './registry.js';
import { withRestartPattern } from './restart-patterns.js';

/** Controls how many kinds of faults a run has, and how many faults of each kind. */
interface Profile {
  /** The probability, in percent, that each family of faults (such as disk faults) is enabled. */
  readonly familyPercent: number;
  /**
   * Candidate probabilities, in thousandths. Each enabled family of faults picks one. Each kind of fault in the family
   * is then used with that probability.
   */
  readonly shares: readonly number[];
  readonly mostOfAKind: number;
  /** Candidate values for the maximum total number of faults. */
  readonly mostInAll: readonly number[];
}

/** A few faults of many kinds. Finds bugs that need a combination of kinds. */
const BROAD: Profile = Object.freeze({
  familyPercent: 50,
  shares: [250, 500, 1000],
  mostOfAKind: 4,
  mostInAll: [8, 12, 16],
});
/** Many faults of a few kinds. Finds bugs that need repetition, or that other faults would mask. */
const FOCUSED: Profile = Object.freeze({
  familyPercent: 30,
  shares: [200, 400],
  mostOfAKind: 12,
  mostInAll: [Infinity],
});
/** Very few faults. Finds bugs that need an otherwise healthy cluster. */
const SPARSE: Profile = Object.freeze({
  familyPercent: 50,
  shares: [250, 500, 1000],
  mostOfAKind: 4,
  mostInAll: [1, 2, 4],
});
/**
 * The profile for scenarios that explicitly list the kinds of faults to use. Each kind is enabled independently of
 * related kinds.
 */
const NAMED: Profile = Object.freeze({
  familyPercent: 100,
  shares: [500],
  mostOfAKind: 4,
  mostInAll: [Infinity],
});
const PROFILES: readonly Profile[] = Object.freeze([BROAD, FOCUSED, FOCUSED, SPARSE]);

const REACTION_PERCENTS = Object.freeze([10, 33, 75]);
/**
 * `isCommon` makes a kind of fault this many times as likely as the others in its family. The boost does not apply if
 * their probability is already 50% or more.
 */
const COMMON_TIMES = 3;
const EVERY_OTHER = 500;

interface Candidate {
  readonly planned: PlannedFault;
  /** A random priority. If more faults were generated than the plan may hold, those with the lowest `rank` are kept. */
  readonly rank: number;
}

/**
 * Generates a fault plan from a seed by swarm testing (Groce et al., "Swarm Testing", ISSTA 2012). It first picks a
 * profile and the events that can trigger faults. It then picks families of faults, kinds within those families, and
 * the count, time and target of each fault. Each kind has its own random stream, so adding a kind does not change the
 * others. With the standard faults, some seeds also get a pattern of restarts. Throws if the scenario names an unknown kind.
 */
export function drawPlan(scenario: Scenario, setup: Setup, seed: number): FaultPlan {
  const given = paletteOf(scenario, setup);
  const ofProcesses = processPlanOf(scenario, setup);
  if (given === undefined) return { faults: [], ...ofProcesses };
  const whole = oftenNarrowed(given, seed);
  const random = randomStream(`${seed}/swarm/profile`);
  const drawn = pickOne(random, PROFILES);
  const profile = whole.areNamed ? NAMED : drawn;
  const palette = withTriggers(whole, random);
  const families = palette.areNamed
    ? [drawCandidates(palette, palette.entries, NAMED.shares[0]!, profile, seed)]
    : faultFamilies.map(({ name, entries }) => {
        const ofFamily = randomStream(`${seed}/swarm/family/${name}`);
        const share = ofFamily.between(0, 99) < profile.familyPercent ? pickOne(ofFamily, profile.shares) : 0;
        const usable = palette.entries.filter((entry) => entries.includes(entry));
        return drawCandidates(palette, usable, share, profile, seed);
      });
  const mostInAll = Math.min(palette.maxFaults, pickOne(random, profile.mostInAll));
  const all = interleave(families).slice(0, mostInAll);
  const hasProcesses = ofProcesses.processes !== undefined;
  const isAimed = hasProcesses && prefersAimedFaults(scenario, setup, seed);
  // Aimed faults already crash a process just after its response. Only replicated processes need the patterns too.
  const isCluster = hasProcesses && isProcessCluster(scenario, setup);
  const needsPatterns = isCluster || (!isAimed && (!hasProcesses || palette.servers.size >= REPLICATED));
  const others = isAimed ? withoutTimed(all, palette, isCluster) : all;
  const kept = palette.areNamed
    ? others
    : [
        ...(needsPatterns ? withRestartPattern(others, scenario, setup, palette, seed) : others),
        ...earlySnapshotsOf(scenario, setup, seed),
      ];
  const options = scenario.faults === 'none' ? {} : scenario.faults;
  const scripted = scriptedFaults(scenario, setup, seed);
  const lasting = options.leavesBroken === true ? drawLasting(palette, seed) : [];
  kept.splice(Math.max(0, palette.maxFaults - lasting.length));
  return { ...planWithinBudget([...scripted, ...lasting, ...kept], palette), ...ofProcesses };
}

/**
 * Drops the faults at fixed times, except for kinds that the scenario asks for and that cannot be aimed. A cluster keeps
 * its partitions too, because its servers talk to each other all the time.
 */
function withoutTimed(
  faults: readonly PlannedFault[],
  { entries, areNamed }: FaultPalette,
  isCluster: boolean,
): PlannedFault[] {
  const aimable = movesAfter('socket:request', entries).map(({ entry }) => entry.name);
  return faults.filter(({ at, fault, params }) => {
    if (isCluster && familyOf(faultEntry(fault)) === 'partitions') return true;
    const isRequested = areNamed || !faultEntry(fault).inSwarm || 'program' in params;
    return !('ms' in at) || (isRequested && !aimable.includes(fault));
  });
}

/**
 * Calls the scenario's `scripted` option for this seed and returns its faults. The fault limits have not been applied
 * yet.
 */
export function scriptedFaults({ faults }: Scenario, setup: Setup, seed: number): readonly PlannedFault[] {
  return faults === 'none' ? [] : (faults.scripted?.(setup, randomStream(`${seed}/swarm/scripted`)) ?? []);
}

function oftenNarrowed(palette: FaultPalette, seed: number): FaultPalette {
  const { oftenOnly } = palette;
  if (oftenOnly.length === 0 || randomStream(`${seed}/swarm/only`).between(0, 2) > 0) return palette;
  return { ...palette, entries: oftenOnly, areNamed: true };
}

/**
 * Picks the event types that can trigger faults in this run. Half of the runs use every type that the scenario lists,
 * and the other runs use one or two types.
 */
function withTriggers(palette: FaultPalette, random: Random): FaultPalette {
  const reactionPercent = pickOne(random, REACTION_PERCENTS);
  const all = [...palette.reactTo, ...palette.reactToMessages];
  const count = random.between(0, 1) === 0 ? all.length : random.between(1, 2);
  const chosen = new Set(count >= all.length ? all : Array.from({ length: count }, () => pickOne(random, all)));
  const isChosen = (trigger: string): boolean => chosen.has(trigger);
  return {
    ...palette,
    reactionPercent,
    reactTo: palette.reactTo.filter(isChosen),
    reactToMessages: palette.reactToMessages.filter(isChosen),
  };
}

/** Generates candidate faults for a plan, sorted by rank, best first. */
function drawCandidates(
  palette: FaultPalette,
  entries: readonly FaultEntry[],
  share: number,
  { mostOfAKind }: Profile,
  seed: number,
): readonly Candidate[] {
  const candidates: Candidate[] = [];
  for (const entry of entries) {
    const random = randomStream(`${seed}/swarm/${entry.name}`);
    const own = entry.isCommon === true && share < EVERY_OTHER ? COMMON_TIMES * share : share;
    if (random.between(0, 999) >= own) continue;
    const count = random.between(1, mostOfAKind);
    for (let n = 1; n <= count; n++) {
      const rank = random.uint32();
      const planned = drawFault(palette, entry, `${entry.name}-${n}`, random);
      if (planned === undefined) continue;
      for (const again of drawAgain(random, palette, planned)) candidates.push({ planned: again, rank });
    }
  }
  return candidates.sort((a, b) => a.rank - b.rank || (a.planned.name < b.planned.name ? -1 : 1));
}

/** Interleaves the faults of all families: the top-ranked fault of each family, then the second of each, and so on. */
function interleave(families: readonly (readonly Candidate[])[]): PlannedFault[] {
  const dealt: PlannedFault[] = [];
  const longest = Math.max(0, ...families.map(({ length }) => length));
  for (let round = 0; round < longest; round++) {
    const inRound = families.flatMap((candidates) => candidates.slice(round, round + 1));
    inRound.sort((a, b) => a.rank - b.rank);
    for (const { planned } of inRound) dealt.push(planned);
  }
  return dealt;
}

const LASTING_FAULTS = Object.freeze(['crash', 'pause', 'partition']);

/**
 * In one seed out of four, adds permanent faults late in the fault phase. They hit at most a minority of the servers.
 */
function drawLasting(
  { servers, maxDown, maxFaults, context, entries }: FaultPalette,
  seed: number,
): readonly PlannedFault[] {
  const random = randomStream(`${seed}/swarm/lasting`);
  const kinds = LASTING_FAULTS.filter((name) => entries.some((entry) => entry.name === name));
  if (random.between(0, 3) > 0 || maxDown === 0 || kinds.length === 0) return [];
  const left = [...servers];
  const count = random.between(1, Math.min(maxDown, maxFaults, left.length));
  return Array.from({ length: count }, (_, n) => {
    const [node] = left.splice(random.between(0, left.length - 1), 1);
    const fault = pickOne(random, kinds);
    const ms = random.between(Math.floor(context.faultMs / 2), Math.max(0, context.faultMs - 1));
    return {
      name: `lasting-${n + 1}`,
      fault,
      at: { ms },
      target: { kind: 'node', node: node! },
      params: {},
      outlastsHealing: true,
    };
  });
}
