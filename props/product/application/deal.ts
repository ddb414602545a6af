// Independent draws would leave a third of the exercises out of a short hunt. So consecutive seeds form a round, which
// deals the themes, features, probes and exercises like cards.
import { randomStream } from '../../../runtime/random.js';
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

const EMBEDDED_ROUND = 12;
const CLUSTER_ROUND = 11;
const ANYWHERE: readonly Exercise[] = [...LIBRARY_EXERCISES, ...RACE_EXERCISES, ...FLOW_EXERCISES];

/** One seed's share of its round. */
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
  return dice.shuffle(isCluster ? dealCluster(dice) : dealEmbedded(dice))[seed - 1 - round * size]!;
}

function handsFor(dice: Dice, themes: readonly Theme[], allProbes: readonly Probe[]): Hand[] {
  const [features, probes] = [dice.shuffle(FEATURES), dice.shuffle(allProbes)];
  return dice.shuffle(themes).map((theme, index) => ({
    theme,
    features: [features[index]!, features[(index + themes.length) % features.length]!],
    probe: probes[index % probes.length]!,
    hasTinyBatches: index % 2 === 0,
    settings: 'config',
    outlivesHistory: false,
    exercises: [],
  }));
}

function dealEmbedded(dice: Dice): Hand[] {
  const themes = [...EMBEDDED_THEMES, ...dice.some(EMBEDDED_ROUND - EMBEDDED_THEMES.length, EMBEDDED_THEMES)];
  const others = dice.shuffle(['folder', 'folder', 'http', 'http']);
  const hands = handsFor(dice, themes, PROBES).map((hand, index, all): Hand => {
    const { theme } = hand;
    if (index === all.findIndex((one) => one.theme === 'retention'))
      return { ...hand, outlivesHistory: true, settings: dice.pick(['http', 'config']) };
    return { ...hand, settings: (['crashes', 'deploys', 'pauses'].includes(theme) && others.pop()) || 'config' };
  });
  // The pruning of the archive expects all runs to be old.
  const open = hands.filter(({ outlivesHistory }) => !outlivesHistory);
  const served = open.filter(({ settings }) => settings === 'config');
  deal(
    dice,
    isInstalled('node-sqlite3-wasm') ? PAGED_EXERCISES : ['bulkChanges', 'listings'],
    served.filter(({ hasTinyBatches }) => hasTinyBatches),
  );
  deal(dice, [...API_EXERCISES, ...REMOTE_EXERCISES, ...LOCAL_MEMBER_EXERCISES, ...SESSION_EXERCISES], served);
  deal(dice, [...ANYWHERE, ...INTERRUPTED_EXERCISES, ...STANDALONE_EXERCISES], open);
  return hands;
}

function dealCluster(dice: Dice): Hand[] {
  const hands = handsFor(dice, [...CLUSTER_THEMES, 'proxy', 'outbox'], [...PROBES, 'malformed-requests']);
  deal(
    dice,
    SESSION_EXERCISES,
    hands.filter(({ theme }) => theme === 'failover' || theme === 'membership'),
  );
  deal(
    dice,
    ['outbox'],
    hands.filter(({ theme }) => theme === 'outbox'),
  );
  // Embedded seeds run the other exercises at a fraction of the cost.
  deal(dice, [dice.pick(ANYWHERE), dice.pick([...API_EXERCISES, ...REMOTE_EXERCISES, 'bulkChanges'])], hands);
  deal(
    dice,
    [dice.pick(['listings', 'longLogs'])],
    hands.filter(({ theme }) => theme === 'shared-archive'),
  );
  return hands;
}

function deal(dice: Dice, exercises: readonly Exercise[], hands: readonly Hand[]): void {
  for (const exercise of dice.shuffle(exercises))
    hands
      .reduce((least, hand) => (hand.exercises.length < least.exercises.length ? hand : least))
      .exercises.push(exercise);
}
