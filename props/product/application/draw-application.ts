// Draws the tasks and the deployment of a seed. Its theme decides what it must have, and the rest is random.
import type { TaskOptions } from '../../../tasks/index.js';
import {
  MANY_ATTEMPTS,
  STEP_KINDS,
  type Application,
  type ClusterSpec,
  type TaskSpec,
  type WorkflowStep,
} from './application.js';
import type { Hand } from './deal.js';
import type { Dice } from './dice.js';
import type { Feature } from './themes.js';

/** Fault points that make the scheduler's leaders resign, in percent. */
const RESIGNATIONS = { 'conductor.resign-early': 5, 'dispatcher.resign-early': 5, 'planner.resign-early': 5 };

/** The options that let a submission's key start a second run. */
const KEY_RULES = [{ dedupeWhileOpen: true }, { dedupeForMs: 1_000 }, { debounceMs: 500, debounceMaxWaitMs: 1_000 }];

export function drawApplication(dice: Dice, hand: Hand, isCluster: boolean): Application {
  const { theme, settings, outlivesHistory } = hand;
  const features = [...hand.features];
  if (theme === 'deploys') features.push('patches');
  if (theme === 'shared-archive' || theme === 'restart') features.push('logs');
  const hasSmallStore = drawHasSmallStore(dice, hand);
  const isReplicated = isCluster && drawIsReplicated(dice, theme);
  const wrappedHandlerKind = dice.pick(['batch', 'batch', 'batch', 'thread']);
  const kinds = ['handler', 'durable', 'durable', 'workflow', 'handler', wrappedHandlerKind] as const;
  const application: Application = {
    theme,
    features,
    ...(hand.hasTinyBatches && { batchSize: dice.between(2, 4) }),
    hasShortTimeouts: dice.oneIn(2),
    faultPoints: {
      ...dice.maybe(3, { 'store.delay-request': 25 }),
      ...dice.maybe(3, { 'store.lose-response': 4, 'store.refuse-request': 4 }),
      ...dice.maybe(6, RESIGNATIONS),
    },
    hasDatabase: theme === 'outbox' || theme === 'shared-archive' || (isCluster && dice.oneIn(16)),
    tasks: kinds.map((kind, index) => drawTask(dice, kind, index, settings === 'config', features)),
    members: isReplicated ? ['n1', 'n2', 'n3'] : [isCluster ? 'n1' : 'app'],
    apps: isCluster ? drawRemoteApps(dice, theme) : ['app'],
    settings,
    archive: drawArchive(dice, hand),
    concurrency: dice.pick([2, 4, 32]),
    prefetch: isCluster || settings === 'folder' ? 0 : dice.pick([0, 0, 4]),
    ...(hasSmallStore && { capacityBytes: 400_000 }),
    outlivesHistory,
  };
  return isCluster ? { ...application, cluster: drawCluster(dice, application) } : application;
}

function drawHasSmallStore(dice: Dice, { theme, settings }: Hand): boolean {
  if (theme === 'small-store') return true;
  // Only a configuration file can set the capacity.
  return settings === 'config' && dice.oneIn(theme === 'outbox' ? 2 : 10);
}

function drawIsReplicated(dice: Dice, theme: Application['theme']): boolean {
  if (theme === 'failover' || theme === 'membership') return true;
  return dice.oneIn(theme === 'restart' ? 2 : 16);
}

/** Returns the applications that bypass the proxy. If the seed has a proxy, the first application always uses it. */
function drawDirectApps(dice: Dice, theme: Application['theme'], apps: readonly string[]): readonly string[] {
  const hasProxy = theme === 'proxy' || dice.oneIn(theme === 'membership' ? 2 : 5);
  return hasProxy ? dice.pick([[], apps.slice(1)]) : apps;
}

function drawRemoteApps(dice: Dice, theme: Application['theme']): string[] {
  const hasTwo = dice.oneIn(['outbox', 'deploys'].includes(theme) ? 2 : 5);
  return hasTwo ? ['app1', 'app2'] : ['app1'];
}

function drawArchive(dice: Dice, { theme, settings }: Hand): Application['archive'] {
  if (theme === 'shared-archive') return 'postgres';
  return settings === 'folder' ? dice.pick(['absent', 'sqlite']) : 'sqlite';
}

function drawCluster(dice: Dice, { theme, members, apps, capacityBytes }: Application): ClusterSpec {
  const driver = dice.pick(['pool', 'function', 'camel-case']);
  const hasSmallStore = capacityBytes !== undefined;
  return {
    leaseMs: dice.pick(members.length > 1 ? [3_000, 3_000, 6_000] : [2_000, 3_000]),
    spares: theme === 'membership' ? ['n4'] : [],
    producers: dice.pick([[], [], ['app2']]),
    requestTimeoutMs: dice.pick([1_500, 20_000]),
    direct: drawDirectApps(dice, theme, apps),
    usesLightClient: dice.oneIn(3),
    driver,
    delaysRows: theme === 'outbox' && apps.length > 1 && hasSmallStore && driver !== 'pool',
    proxy: {
      buffers: dice.oneIn(3),
      maxBodyBytes: hasSmallStore ? 100_000 : 8_000_000,
      failurePercent: theme === 'proxy' ? dice.pick([4, 15, 30]) : 0,
      stopsAfter: theme === 'proxy' ? dice.pick([0, 0, 1, 2]) : 0,
    },
  };
}

/** Draws the task at `index` of `Application.tasks`. Only a configuration file can allow a webhook for `onFailure`. */
function drawTask(
  dice: Dice,
  kind: TaskSpec['kind'],
  index: number,
  allowsWebhooks: boolean,
  features: readonly Feature[],
): TaskSpec {
  // Tasks 0 to 2 may be children of durable functions, so they are neither debounced nor short of attempts.
  const isTopLevel = index > 2;
  const needsKeyRule = features.includes('keys') && kind === 'handler';
  const webhook = { http: { url: 'http://user/', body: '{"runId":"{{runId}}","reason":"{{reason}}"}' } };
  const options: TaskOptions = {
    ...dice.maybe(3, { priority: dice.between(1, 9) }),
    ...dice.maybe(2, { limit: drawLimit(dice) }),
    ...dice.maybe(5, { fairnessKey: 'task', fairnessWeight: 2 }),
    ...dice.maybe(5, { route: { queue: 'default' } }),
    ...dice.maybe(2, { onFailure: allowsWebhooks && dice.oneIn(2) ? webhook : { task: 'alert' } }),
    ...(isTopLevel && dice.maybe(needsKeyRule ? 1 : 3, dice.pick(KEY_RULES))),
    ...(kind !== 'workflow' && {
      timeoutMs: 2_500,
      retry: {
        maxAttempts: isTopLevel ? dice.pick([1, 3, MANY_ATTEMPTS]) : MANY_ATTEMPTS,
        initialMs: dice.pick([100, 400, 1_500]),
        maxMs: 1_500,
        jitterPercent: 0,
        never: ['E_REJECTED'],
      },
      ...dice.maybe(4, { leaseMs: 1_500 }),
    }),
    ...(kind === 'handler' && dice.maybe(3, { heartbeatMs: 1_500 })),
  };
  return {
    name: `${kind}${index}`,
    kind,
    options,
    ...dice.maybe(2, { schema: kind === 'durable' ? dice.pick(['plain', 'random', 'instance']) : 'plain' }),
    ...(kind === 'handler' && dice.maybe(4, { hasRollout: true })),
    ...(kind === 'workflow' && { steps: dice.list(1, 4, (step) => drawStep(dice, step)) }),
  };
}

function drawLimit(dice: Dice): NonNullable<TaskOptions['limit']> {
  return {
    concurrency: dice.pick([1, 2, 20]),
    ...dice.maybe(3, { starts: 8, perMs: 1_000 }),
    ...dice.maybe(3, { breaker: { failures: 2, pauseMs: 700 } }),
    ...dice.maybe(4, { retryBudget: { percent: 20, floor: 3, perMs: 1_000 } }),
  };
}

function drawStep(dice: Dice, index: number): WorkflowStep {
  const kind = dice.oneIn(3) ? 'step' : dice.pick(STEP_KINDS);
  // These kinds read the result of the first step, `list`. Any other kind follows a random earlier step.
  const followsList = index === 0 || ['taken', 'skipped', 'each', 'each-nested', 'planned'].includes(kind);
  return {
    id: `s${index}`,
    kind,
    after: followsList ? 'list' : `s${dice.between(0, index - 1)}`,
    hasUndo: kind === 'step' && dice.oneIn(2),
  };
}
