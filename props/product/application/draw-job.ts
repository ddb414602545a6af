// Draws jobs. A job has a program, which says what its run does, and a story, which says what the user does with the
// run.
import { itemAt } from '../../required.js';
import {
  hasFewAttempts,
  LONG_WORK_MS,
  reusesKeys,
  taskOf,
  type Application,
  type Job,
  type Program,
  type Statement,
  type TaskSpec,
  type Work,
} from './application.js';
import type { Dice } from './dice.js';
import { NO_VALUE, VALUE_KINDS, type ValueSpec } from './values.js';
import { FOCUS } from './features.js';

const SMALL_SIZES = [0, 1, 20, 20, 300];
/**
 * These sizes lie on both sides of the thresholds at which values are stored differently, up to the limit of a value.
 */
const LARGE_SIZES = [5_000, 9_000, 20_000, 70_000, 140_000, 440_000];

/** Three ways for a log to be large: long lines, many lines, and more bytes than an attempt may keep. */
const LONG_LOGS = [
  { lines: 2, lineLength: 20_000 },
  { lines: 1_100, lineLength: 0 },
  { lines: 150, lineLength: 8_000 },
];
/** The indexes in `Application.tasks` of the tasks that generated functions call as children. */
const HANDLER_TASK = 0;
const DURABLE_TASK = 1;
/** After this many draws, a job is used even without the wanted feature, which the application's tasks may rule out. */
const DRAWS_MAX = 100;

/** Draws a job that uses one of the seed's features. */
export function drawJob(dice: Dice, application: Application, id: string): Job {
  const focus = FOCUS[dice.pick(application.features)];
  for (let draws = 1; ; draws++) {
    const job = drawAnyJob(dice, application, id);
    if (draws === DRAWS_MAX || focus.isUsedBy(job, taskOf(application, job.program))) return job;
  }
}

/** Draws a job without regard to the seed's features: a task, a story, and then a program and options that fit both. */
function drawAnyJob(dice: Dice, application: Application, id: string): Job {
  // Durable functions are listed twice, to be drawn twice as often.
  const task = dice.pick([...application.tasks, ...application.tasks.filter(({ kind }) => kind === 'durable')]);
  const story = drawStory(dice, task);
  const isDebounced = task.options.debounceMs !== undefined;
  const hasManyRuns = story.kind === 'burst' || story.kind === 'schedule';
  // Debouncing and duplicates need a key. Two thirds of the other single runs get one too.
  const hasKey = !hasManyRuns && (isDebounced || story.kind === 'duplicates' || !dice.oneIn(3));
  const via = drawVia(dice, application, task, story);
  const isReachable = hasKey && story.kind !== 'repeat';
  const drawer = new ProgramDrawer(dice, application, story, isReachable, drawRepairs(dice, story));
  const program = drawer.program(task, 0);
  const takesAttributes = task.kind !== 'workflow' && story.kind !== 'shards';
  const options: Job['options'] = {
    ...(hasKey && { key: dice.pick([id, id, `${id} ключ/+%`]) }),
    ...(!isDebounced && dice.pick([{}, { delayMs: dice.between(1, 3_000) }, { orderKey: 'account' }])),
    ...dice.maybe(4, { priority: dice.between(1, 9) }),
    ...dice.maybe(4, { fairnessKey: dice.pick(['a', 'b']) }),
    ...dice.maybe(5, { namespace: 'acme' }),
    ...(takesAttributes && dice.maybe(2, { attributes: { plan: dice.pick(['beta', 'free']) } })),
  };
  return {
    kind: 'job',
    id,
    program,
    options: story.kind === 'schedule' ? {} : options,
    via,
    signals: drawer.signals,
    followsLog: dice.oneIn(application.features.includes('logs') ? 2 : 10),
    story,
  };
}

function drawVia(dice: Dice, { hasDatabase, theme }: Application, task: TaskSpec, story: Job['story']): Job['via'] {
  const mayUseOutbox = hasDatabase && !reusesKeys(task) && !['duplicates', 'schedule'].includes(story.kind);
  const usesOutbox = mayUseOutbox && (theme === 'outbox' || dice.oneIn(2));
  if (usesOutbox) return dice.pick(['commit', 'commit', 'commit', 'commit', 'rollback']);
  return dice.pick(['task', 'task', 'definition', 'date']);
}

function drawRepairs(dice: Dice, story: Job['story']): number {
  if (story.kind === 'repair') return dice.between(1, 2);
  return story.kind === 'repair-undo' ? 1 : 0;
}

/** A job whose attempt can outlive the member that assigned it. */
export function longJob({ tasks }: Application, id: string): Job {
  const work: Work = { ms: LONG_WORK_MS, lines: 1, lineLength: 0, result: NO_VALUE, behaviour: 'succeeds' };
  const program = { task: itemAt(tasks, HANDLER_TASK).name, input: NO_VALUE, work: [work], statements: [], repairs: 0 };
  return {
    kind: 'job',
    id,
    program,
    options: { priority: 9 },
    via: 'task',
    signals: [],
    followsLog: false,
    story: { kind: 'await' },
  };
}

/** Draws a story that suits the kind of task. A story that is listed twice is twice as likely. */
function drawStory(dice: Dice, task: TaskSpec): Job['story'] {
  const cancel = {
    kind: 'cancel',
    afterMs: dice.pick([0, dice.between(0, 600), dice.between(0, 2_500)]),
    force: dice.oneIn(6),
  } as const;
  const duplicates = { kind: 'duplicates', count: dice.between(2, 4) } as const;
  if (reusesKeys(task)) return dice.pick([duplicates, duplicates, cancel]);
  const options = {
    overlap: dice.pick(
      task.kind === 'workflow'
        ? ['skip', 'allow', 'queue-one']
        : ['skip', 'allow', 'queue-one', 'replace', 'cancel-running', 'cancel-running'],
    ),
    misfire: dice.pick(['run-once', 'run-all', 'skip']),
    ...dice.maybe(4, { jitterMs: 300 }),
  };
  const common = [
    { kind: 'await' },
    { kind: 'await' },
    { kind: 'repair' },
    cancel,
    { kind: 'schedule', ticks: dice.between(2, 3), options },
  ] as const;
  if (task.kind === 'workflow') return dice.pick([...common, duplicates]);
  if (task.kind === 'durable')
    return dice.pick([
      ...common,
      cancel,
      { kind: 'cancel', force: false },
      { kind: 'cancel', force: false },
      { kind: 'await' },
      { kind: 'repair' },
      { kind: 'repair-undo' },
      { kind: 'repeat' },
    ]);
  const burst = { kind: 'burst', count: task.kind === 'thread' ? 2 : dice.pick([3, 5, 14]) } as const;
  return dice.pick([
    ...common,
    duplicates,
    burst,
    burst,
    { kind: 'repeat' },
    task.hasRollout ? burst : { kind: 'shards', count: 2 },
  ]);
}

/** Draws a program that fits a story. `depth` is 0 for the submitted run, and 1 for a child. */
class ProgramDrawer {
  /** The signals that the user must send to the program. */
  readonly signals: Job['signals'][number][] = [];

  constructor(
    private readonly dice: Dice,
    private readonly application: Application,
    private readonly story: Job['story'],
    /**
     * Whether the user is sure to learn the run's id, and so can signal it. Only then may it wait without a timeout.
     */
    private readonly isReachable: boolean,
    private readonly repairs: number,
  ) {}

  /** With `failure`, the run fails in that way. By default only a submitted run can fail, and a child succeeds. */
  program(task: TaskSpec, depth: number, failure = depth === 0 ? this.#failure() : undefined): Program {
    const { dice } = this;
    const empty = { task: task.name, work: [], statements: [], repairs: this.repairs };
    if (task.kind === 'durable') return { ...empty, input: this.#value(), statements: this.#body(depth, failure) };
    if (task.steps !== undefined) {
      const failing = dice.pick(task.steps);
      const work = task.steps.map((step) => ({
        ...this.#work(step === failing ? failure : undefined),
        result: this.#value(SMALL_SIZES),
      }));
      return { ...empty, input: this.#value(SMALL_SIZES), work };
    }
    const rare = this.#rareBehaviour(task);
    const unstorable = depth === 0 && this.story.kind === 'await' && dice.maybe(5, this.#unstorable());
    return {
      ...empty,
      input: this.#value(),
      work: [{ ...this.#work(failure ?? rare), ...unstorable }],
    };
  }

  #rareBehaviour(task: TaskSpec): Work['behaviour'] | undefined {
    if (hasFewAttempts(task) && this.dice.oneIn(5)) return 'throws';
    if (this.dice.oneIn(10)) return 'snoozes';
    return task.kind === 'batch' && this.dice.oneIn(4) ? 'hangs' : undefined;
  }

  /** How the submitted run fails, if it does. */
  #failure(): 'broken' | 'rejects' | undefined {
    if (this.story.kind === 'repair') return 'broken';
    return this.story.kind === 'repair-undo' || this.dice.oneIn(5) ? 'rejects' : undefined;
  }

  /** Draws a value of one of `sizes`. By default it is usually small, and sometimes large. */
  #value(sizes?: readonly number[]): ValueSpec {
    const { dice, story } = this;
    // A small store or a job with many runs cannot take the largest values.
    const isLimited =
      this.application.capacityBytes !== undefined || ['burst', 'schedule', 'shards'].includes(story.kind);
    const { features, theme } = this.application;
    const isLarge = dice.oneIn(features.includes('large-values') || theme === 'small-store' ? 3 : 40);
    const largeSizes = isLimited ? [9_000] : LARGE_SIZES;
    return { kind: dice.pick(VALUE_KINDS), size: dice.pick(sizes ?? (isLarge ? largeSizes : SMALL_SIZES)) };
  }

  #unstorable(): Pick<Work, 'result'> {
    return { result: { kind: this.dice.pick(['function', 'oversized']), size: 0 } };
  }

  #work(behaviour?: Work['behaviour']): Work {
    const { dice } = this;
    const isBurst = this.story.kind === 'burst';
    const hasLongLog = !isBurst && this.application.features.includes('logs') && dice.oneIn(25);
    const log = hasLongLog ? dice.pick(LONG_LOGS) : { lines: dice.pick([0, 0, 1, 3]), lineLength: 0 };
    return {
      ms: dice.pick(isBurst ? [0, 100] : [0, 0, 20, 200, 700]),
      ...log,
      result: this.#value(),
      behaviour: behaviour ?? this.#passingBehaviour(),
    };
  }

  /** A behaviour with which the work succeeds, in one case of four only when it is tried again. */
  #passingBehaviour(): Work['behaviour'] {
    if (!this.dice.oneIn(4)) return 'succeeds';
    return this.dice.pick(['flaky', 'flaky', 'postpones', this.story.kind === 'burst' ? 'flaky' : 'hangs']);
  }

  /** Draws a few statements that succeed. With `failure`, a failing statement follows them. */
  #body(depth: number, failure: Work['behaviour'] | undefined): Statement[] {
    const { dice, story } = this;
    const body = dice.list(1, depth > 0 || story.kind === 'schedule' ? 2 : 4, () => this.#statement(depth));
    if (depth === 0 && story.kind === 'repair-undo')
      body.push({ kind: 'step', work: this.#work(), undo: this.#work('broken') });
    if (failure === 'broken') body.push(...this.#broken(depth), this.#step());
    else if (failure !== undefined) body.push(this.#finalFailure(depth, failure));
    if (depth === 0 && dice.oneIn(6)) body.unshift({ kind: 'step', work: this.#work() }, { kind: 'continue' });
    // No wait reads this signal, so the scheduler must report it as unread.
    if (depth === 0 && dice.oneIn(6)) this.#signal('unexpected');
    return body;
  }

  /**
   * Draws statements that end with a failure that a repair fixes. If a step before it has a compensation, the failing
   * statement gets one too, because the retry would otherwise be refused.
   */
  #broken(depth: number): Statement[] {
    const failing = this.#failing(depth, 'broken');
    if (this.dice.oneIn(2)) return [failing];
    const undo = { ...this.#work(), result: NO_VALUE };
    return [
      { kind: 'step', work: this.#work(), undo },
      { ...failing, undo },
    ];
  }

  #finalFailure(depth: number, failure: Work['behaviour']): Statement {
    const { dice } = this;
    if (dice.oneIn(3)) return { kind: dice.pick(['throw', 'continue-oversized']) };
    if (dice.oneIn(3)) return { kind: 'step', work: this.#work('lingers'), ...this.#undo() };
    return this.#failing(depth, failure);
  }

  /** Draws one statement that succeeds. Nobody signals a child, so a child sleeps where its parent would wait. */
  #statement(depth: number): Statement {
    const { dice } = this;
    const sleep = (): Statement => ({ kind: 'sleep', ms: dice.pick([-5, 100, 600, 2_000]), isAbsolute: dice.oneIn(3) });
    const step = (): Statement => this.#step();
    const call = (): Statement => (depth > 0 ? step() : { kind: 'call', child: this.#child(), ...this.#undo() });
    const wait = (): Statement => (depth > 0 ? sleep() : this.#wait());
    const caught = (): Statement => ({ kind: 'try', body: this.#caught(depth), isLate: dice.oneIn(2) });
    return dice.pick<() => Statement>([
      ...[step, step, sleep, call, wait, wait, caught, caught],
      () => ({ kind: 'all', branches: dice.list(2, 3, () => dice.pick([step, step, sleep, call])()) }),
      () => ({
        kind: 'race',
        branches: [
          sleep(),
          dice.oneIn(2) ? { kind: 'step', work: this.#work() } : { kind: 'call', child: this.#child(HANDLER_TASK) },
        ],
      }),
      () => (depth > 0 || this.story.kind === 'schedule' ? step() : this.#fanOut()),
      () => ({ kind: 'patch', work: { ...this.#work(), ms: 700 } }),
      () => ({ kind: 'values' }),
      () =>
        dice.pick<Statement>([
          { kind: 'submit', child: this.#child(HANDLER_TASK) },
          { kind: 'misuse' },
          { kind: 'loop', count: dice.pick([3, 120]) },
        ]),
    ])();
  }

  #step(): Statement {
    return { kind: 'step', work: this.#work(), ...this.#undo() };
  }

  /**
   * Half of the time, a compensation to spread into a statement. Never for `repair`, which uses `#broken`.
   */
  #undo(): { undo: Work } | undefined {
    if (this.story.kind === 'repair') return undefined;
    return this.dice.maybe(2, { undo: { ...this.#work(), result: NO_VALUE } });
  }

  #child(taskIndex = this.dice.between(HANDLER_TASK, DURABLE_TASK), failure?: 'broken' | 'rejects'): Program {
    return this.program(itemAt(this.application.tasks, taskIndex), 1, failure);
  }

  /** Calls three to nine children concurrently. They are slow if the user cancels, so that some are still open. */
  #fanOut(): Statement {
    const work: Work = {
      ms: this.story.kind === 'cancel' ? 700 : 50,
      lines: 0,
      lineLength: 0,
      result: this.#value(SMALL_SIZES),
      behaviour: 'succeeds',
    };
    const child = { ...this.#child(HANDLER_TASK), input: NO_VALUE, work: [work] };
    const isOrdered = this.dice.oneIn(2);
    return { kind: 'all', branches: this.dice.list(3, 9, () => ({ kind: 'call', child, isOrdered })) };
  }

  /** Draws a step that fails with `behaviour`, or sometimes a call of a child that fails. */
  #failing(depth: number, behaviour: Work['behaviour']): Extract<Statement, { kind: 'step' | 'call' }> {
    if (depth === 0 && this.dice.oneIn(3))
      return { kind: 'call', child: this.#child(undefined, behaviour === 'broken' ? behaviour : 'rejects') };
    return { kind: 'step', work: this.#work(behaviour) };
  }

  /** A failing statement for the body of a `try`. */
  #caught(depth: number): Statement {
    const work = { ...this.#work(), ...this.#unstorable() };
    return this.dice.pick<Statement>([
      this.#failing(depth, 'rejects'),
      this.#failing(depth, 'throws'),
      { kind: 'step', work },
      { kind: 'call', child: { ...this.#child(HANDLER_TASK), work: [work] } },
      { kind: 'overdue' },
    ]);
  }

  /** A wait without a timeout always gets its signal. One with a timeout gets it in two of three cases. */
  #wait(): Statement {
    const signal = this.dice.pick(['approve', 'approve', 'comment']);
    const hasTimeout = signal === 'comment' || !this.isReachable;
    if (!hasTimeout || !this.dice.oneIn(3)) this.#signal(signal);
    return { kind: 'wait', signal, ...(hasTimeout && { timeoutMs: this.dice.pick([-1, 500, 2_000]) }) };
  }

  /** Adds a signal for the user to send. */
  #signal(name: string): void {
    this.signals.push({ name, afterMs: this.dice.pick([0, this.dice.between(0, 2_000)]), payload: this.#value() });
  }
}
