import type { Scenario } from '../../../sim/scenario.js';
import type { Timeline } from '../timeline/timeline.js';
import { outlineOf, type Outline, type Expanded } from './outline.js';
import { RecordedRun, type Inspection, type RunOrder } from './recorded-run.js';

/** The methods that the UI can call on its worker. `record` must be called first, and returns the fingerprint. */
export interface Simulator extends Pick<RecordedRun, 'show' | 'cause' | 'search'> {
  record(order: RunOrder, known?: Timeline): string;
  inspect(event: number, actor: string | undefined, expanded: Expanded): Inspection<Outline>;
}

export interface Request {
  readonly method: keyof Simulator;
  readonly args: readonly unknown[];
}

/**
 * A message from the worker to the UI. The worker replies to requests in order. Before any reply, it sends one extra
 * `result` to signal that the scenario has loaded.
 */
export type Reply = { readonly result: unknown } | { readonly error: string } | { readonly progress: number };

/** The global scope of a web worker. */
interface Scope {
  onmessage: (event: { readonly data: Request }) => void;
  postMessage(reply: Reply): void;
}

/**
 * The stack trace limit. A trace starts in a context method, and must be deep enough to include the calling handler.
 */
const STACK_FRAMES = 40;

/** Serves one run of the scenario. The UI creates a worker per run, so that it can terminate a run that hangs. */
export function serve(scenario: Scenario, scope: Scope): void {
  Error.stackTraceLimit = STACK_FRAMES;
  let run: RecordedRun;
  const simulator: Simulator = {
    record(order, known) {
      run = new RecordedRun(scenario, order, known);
      return run.runToEnd((progress) => scope.postMessage({ progress }));
    },
    inspect(event, actor, expanded) {
      const { held, restarts, ...inspection } = run.inspect(event, actor);
      return {
        ...inspection,
        held: held && { ...held, state: outlineOf(held.state, 'state', expanded) },
        restarts: restarts.map(({ stored, ...restart }) => ({
          ...restart,
          ...(stored !== undefined && { stored: outlineOf(stored, 'stored', expanded) }),
        })),
      };
    },
    show: () => run.show(),
    cause: (event) => run.cause(event),
    search: (query, captions) => run.search(query, captions),
  };
  scope.onmessage = ({ data: { method, args } }) => {
    try {
      scope.postMessage({ result: Reflect.apply(simulator[method], simulator, args) });
    } catch (error) {
      scope.postMessage({ error: error instanceof Error ? error.message : String(error) });
    }
  };
  scope.postMessage({ result: null });
}
