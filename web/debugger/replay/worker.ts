import type { Scenario } from '../../../sim/scenario.js';
import type { Timeline } from '../timeline/timeline.js';
import { RecordedRun, type RunOrder } from './recorded-run.js';

/** What the page may ask of its worker. `record` comes first and returns the fingerprint. */
export interface Simulator extends Pick<RecordedRun, 'show' | 'inspect' | 'cause' | 'search'> {
  record(order: RunOrder, known?: Timeline): string;
}

export interface Request {
  readonly method: keyof Simulator;
  readonly args: readonly unknown[];
}

/** Requests are answered in their order. The first result answers none: it says that the scenario has loaded. */
export type Reply = { readonly result: unknown } | { readonly error: string } | { readonly progress: number };

/** The global scope of a web worker. */
interface Scope {
  onmessage: (event: { readonly data: Request }) => void;
  postMessage(reply: Reply): void;
}

/** Deep enough to reach from a call of the context up to the handler. */
const STACK_FRAMES = 40;

/** Serves one run of the scenario. The page makes a new worker for each run, so that it can end one that hangs. */
export function serve(scenario: Scenario, scope: Scope): void {
  Error.stackTraceLimit = STACK_FRAMES;
  let run: RecordedRun;
  const record: Simulator['record'] = (order, known) => {
    run = new RecordedRun(scenario, order, known);
    return run.carryOut((progress) => scope.postMessage({ progress }));
  };
  scope.onmessage = ({ data: { method, args } }) => {
    try {
      scope.postMessage({ result: Reflect.apply(method === 'record' ? record : run[method], run, args) });
    } catch (error) {
      scope.postMessage({ error: error instanceof Error ? error.message : String(error) });
    }
  };
  scope.postMessage({ result: null });
}
