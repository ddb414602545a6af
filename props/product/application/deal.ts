// Decides what each seed covers. Consecutive seeds form a round, which deals the themes, features, probes and exercises
// to its seeds like cards. So seeds 1 to 12 cover them all, where independent draws would miss a third of the
// exercises.
import { randomStream } from '../../../runtime/random.js';
import { itemAt } from '../../required.js';
import { PROBES, type Application, type Probe } from './application.js';
import { Dice } from './dice.js';
import {
  API_EXERCISES,
  FLOW_EXERCISES,
  LOCAL_MEMBER_EXERCISES,
  PAGED_EXERCISES,
  REMOTE_EXERCISES,
  SESSION_EXERCISES,
  STANDALONE_EXERCISES,
} from './operating-exercises.js';
import { isInstalled } from './packages.js';
import {
  CLUSTER_THEMES,
  EMBEDDED_THEMES,
  FEATURES,
  INTERRUPTED_EXERCISES,
  LIBRARY_EXERCISES,
  RACE_EXERCISES,
  type Exercise,
  type Feature,
  type Theme,
} from './themes.js';

// The number of seeds in a round.
const EMBEDDED_ROUND = 12;
const CLUSTER_ROUND = 11;
/** The exercises that any seed can run. */
const UNRESTRICTED_EXERCISES: readonly Exercise[] = [...LIBRARY_EXERCISES, ...RACE_EXERCISES, ...FLOW_EXERCISES];

/** The theme, features, probe and exercises that one seed was dealt. */
export interface Hand extends Pick<Application, 'theme' | 'settings' | 'outlivesHistory'> {
  readonly features: readonly Feature[];
  readonly probe: Probe;
  readonly hasTinyBatches: boolean;
  readonly exercises: Exercise[];
}

/** The first round starts with seed 1. */
export function handOf(seed: number, isCluster: boolean): Hand {
  const size = isCluster ? CLUSTER_ROUND : EMBEDDED_ROUND;
  const round = Math.floor((seed - 1) / size);
  const dice = new Dice(randomStream(`round ${round}`));
  return itemAt(dice.shuffle(isCluster ? dealCluster(dice) : dealEmbedded(dice)), seed - 1 - round * size);
}

/** Makes one hand for each theme, without exercises. The two features of all hands together cover every feature. */
function handsFor(dice: Dice, themes: readonly Theme[], allProbes: readonly Probe[]): Hand[] {
  const features = dice.shuffle(FEATURES);
  const probes = dice.shuffle(allProbes);
  return dice.shuffle(themes).map((theme, index) => ({
    theme,
    features: [itemAt(features, index), itemAt(features, (index + themes.length) % features.length)],
    probe: itemAt(probes, index % probes.length),
    hasTinyBatches: index % 2 === 0,
    settings: 'config',
    outlivesHistory: false,
    exercises: [],
  }));
}

function dealEmbedded(dice: Dice): Hand[] {
  const themes = [...EMBEDDED_THEMES, ...dice.some(EMBEDDED_ROUND - EMBEDDED_THEMES.length, EMBEDDED_THEMES)];
  // Most seeds get a configuration file. Up to four, whose themes do not need one, get simpler settings.
  const simplerSettings = dice.shuffle(['folder', 'folder', 'http', 'http']);
  const hands = handsFor(dice, themes, PROBES).map((hand, index, all): Hand => {
    const isFirstRetention = index === all.findIndex(({ theme }) => theme === 'retention');
    if (isFirstRetention) return { ...hand, outlivesHistory: true, settings: dice.pick(['http', 'config']) };
    const needsConfig = !['crashes', 'deploys', 'pauses'].includes(hand.theme);
    return { ...hand, settings: needsConfig ? 'config' : (simplerSettings.pop() ?? 'config') };
  });
  // A seed that waits until its history has expired gets no exercises. Its check of pruning expects all runs to be old.
  const exercising = hands.filter(({ outlivesHistory }) => !outlivesHistory);
  const withApi = exercising.filter(({ settings }) => settings === 'config');
  const withTinyPages = withApi.filter(({ hasTinyBatches }) => hasTinyBatches);
  deal(dice, isInstalled('node-sqlite3-wasm') ? PAGED_EXERCISES : ['bulkChanges', 'listings'], withTinyPages);
  deal(dice, [...API_EXERCISES, ...REMOTE_EXERCISES, ...LOCAL_MEMBER_EXERCISES, ...SESSION_EXERCISES], withApi);
  deal(dice, [...UNRESTRICTED_EXERCISES, ...INTERRUPTED_EXERCISES, ...STANDALONE_EXERCISES], exercising);
  return hands;
}

function dealCluster(dice: Dice): Hand[] {
  // `proxy` and `outbox` get two seeds each, which fills the round.
  const hands = handsFor(dice, [...CLUSTER_THEMES, 'proxy', 'outbox'], [...PROBES, 'malformed-requests']);
  const withTheme = (...themes: Theme[]): Hand[] => hands.filter(({ theme }) => themes.includes(theme));
  deal(dice, SESSION_EXERCISES, withTheme('failover', 'membership'));
  deal(dice, ['outbox'], withTheme('outbox'));
  // Embedded seeds run the other exercises at a fraction of the cost, so a round has only a sample.
  const sample = [dice.pick(UNRESTRICTED_EXERCISES), dice.pick([...API_EXERCISES, ...REMOTE_EXERCISES, 'bulkChanges'])];
  deal(dice, sample, hands);
  deal(dice, [dice.pick(['listings', 'longLogs'])], withTheme('shared-archive'));
  return hands;
}

/** Gives each exercise to the hand that has the fewest so far. */
function deal(dice: Dice, exercises: readonly Exercise[], hands: readonly Hand[]): void {
  for (const exercise of dice.shuffle(exercises)) {
    const emptiest = hands.reduce((least, hand) => (hand.exercises.length < least.exercises.length ? hand : least));
    emptiest.exercises.push(exercise);
  }
}
