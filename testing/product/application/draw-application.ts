import type { TaskOptions } from '../../../service/tasks/index.js';
import {
  CLUSTER_PROBES,
  MANY_ATTEMPTS,
  PROBES,
  STEP_KINDS,
  type Application,
  type ClusterSpec,
  type Operation,
  type TaskSpec,
  type WorkflowStep,
} from './application.js';
import type { Dice } from './dice.js';

export function drawApplication(dice: Dice, isCluster: boolean): Application {
  const settings = isCluster ? 'config' : dice.pick(['folder', 'http', 'config', 'config']);
  const archive = dice.pick(
    isCluster ? ['postgres', 'postgres', 'sqlite'] : settings === 'folder' ? ['absent', 'sqlite'] : ['sqlite'],
  );
  const isSmall = settings === 'config' && dice.oneIn(2);
  const kinds = [
    'handler',
    'durable',
    'durable',
    'workflow',
    'handler',
    dice.pick(['batch', 'batch', 'batch', 'thread']),
  ] as const;
  return {
    tasks: kinds.map((kind, index) => drawTask(dice, kind, index, settings === 'config')),
    members: isCluster ? ['n1', 'n2', 'n3'] : ['app'],
    apps: isCluster ? ['app1', 'app2'] : ['app'],
    settings,
    archive,
    concurrency: dice.pick([2, 4, 32]),
    prefetch: isCluster || settings === 'folder' ? 0 : dice.pick([0, 0, 4]),
    ...(isSmall && { capacityBytes: 400_000 }),
    outlivesHistory: !isCluster && settings !== 'folder' && dice.oneIn(12),
    ...(isCluster && { cluster: drawCluster(dice, isSmall) }),
  };
}

function drawCluster(dice: Dice, hasSmallValues: boolean): ClusterSpec {
  const driver = dice.pick(['pool', 'function', 'camel-case']);
  return {
    leaseMs: dice.pick([3_000, 6_000]),
    producers: dice.pick([[], [], ['app2']]),
    requestTimeoutMs: dice.pick([1_500, 20_000]),
    direct: dice.pick([[], ['app1']]),
    usesLightClient: dice.oneIn(3),
    driver,
    delaysRows: hasSmallValues && driver !== 'pool' && dice.oneIn(2),
    proxy: {
      buffers: dice.oneIn(3),
      maxBodyBytes: hasSmallValues ? 100_000 : 8_000_000,
      failurePercent: dice.pick([0, 4, 15]),
      stopsAfter: dice.pick([0, 0, 0, 1, 2]),
    },
  };
}

function drawTask(dice: Dice, kind: TaskSpec['kind'], index: number, allowsWebhooks: boolean): TaskSpec {
  // Durable functions call the first tasks, and a child can be neither debounced nor short of attempts.
  const isTopLevel = index > 2;
  const webhook = { http: { url: 'http://user/', body: '{"runId":"{{runId}}","reason":"{{reason}}"}' } };
  const options: TaskOptions = {
    ...dice.maybe(3, { priority: dice.between(1, 9) }),
    ...dice.maybe(2, { limit: drawLimit(dice) }),
    ...dice.maybe(5, { fairnessKey: 'task', fairnessWeight: 2 }),
    ...dice.maybe(5, { route: { queue: 'default' } }),
    ...dice.maybe(2, { onFailure: allowsWebhooks && dice.oneIn(2) ? webhook : { task: 'alert' } }),
    ...(isTopLevel &&
      dice.maybe(
        3,
        dice.pick([{ dedupeWhileOpen: true }, { dedupeForMs: 1_000 }, { debounceMs: 500, debounceMaxWaitMs: 1_000 }]),
      )),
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
  const followsList = index === 0 || ['taken', 'skipped', 'each', 'each-nested', 'planned'].includes(kind);
  return {
    id: `s${index}`,
    kind,
    after: followsList ? 'list' : `s${dice.between(0, index - 1)}`,
    hasUndo: kind === 'step' && dice.oneIn(2),
  };
}

export function drawOperations(dice: Dice, { tasks, members, settings, archive, cluster }: Application): Operation[] {
  const restore = { kind: 'restore', cancelsFirst: !dice.oneIn(3) } as const;
  const replace = { kind: 'replace', stopsFirst: cluster !== undefined && dice.oneIn(4) } as const;
  const restart = {
    kind: 'restart',
    member: dice.pick(members),
    downMs: dice.pick([0, 4_000]),
    archive: archive === 'sqlite' ? dice.pick(['kept', 'deleted', 'damaged']) : 'kept',
  } as const;
  const operations: (Operation | undefined)[] = [
    ...dice.list(0, cluster?.delaysRows ? 0 : 2, (): Operation => ({
      kind: 'deploy',
      release: dice.pick(['plain', 'original', 'patched', 'patched']),
      graceMs: dice.pick([0, 300, 5_000]),
    })),
    dice.maybe(2, {
      kind: 'pause',
      task: dice.pick(tasks).name,
      forMs: dice.between(500, 4_000),
    }),
    dice.maybe(3, {
      kind: 'cart',
      isPaused: dice.oneIn(2),
      gapsMs: dice.list(2, 6, () => dice.pick([0, dice.between(480, 530), 900])),
    }),
    { kind: 'probe', probe: dice.pick(PROBES) },
    cluster
      ? dice.pick([dice.maybe(3, replace), restart, restore, replace])
      : settings === 'config'
        ? dice.maybe(3, dice.pick([restore, restore, restart]))
        : undefined,
  ];
  if (cluster !== undefined) operations.push(...CLUSTER_PROBES.map((probe) => dice.maybe(3, { kind: 'probe', probe })));
  if (archive === 'postgres')
    operations.push(
      dice.pick<Operation | undefined>([
        undefined,
        { kind: 'archive-outage', forMs: dice.between(1_000, 5_000), restarted: dice.pick([[], ['n1']]) },
        { kind: 'archive-lock', forMs: dice.between(5_000, 9_000) },
      ]),
    );
  return operations.filter((operation) => operation !== undefined);
}
