import { assert } from '../../runtime/assert.js';
import type { Retry, Route } from '../../scheduler/index.js';
import {
  DEFAULT_SIMULATE,
  FIELDS,
  fieldValues,
  functionCall,
  type HttpRequest,
  type Notification,
} from '../../scheduler/model/index.js';
import { TaskRejected } from '../errors.js';

/** The request that reports a failure. */
export interface FailureRequest {
  readonly url: string;
  /** Default `POST`. */
  readonly method?: HttpRequest['method'];
  readonly headers?: Readonly<Record<string, string>>;
  /** A placeholder such as `{{text}}` stands for that field of `RunFailure`. Default: the `RunFailure` as JSON. */
  readonly body?: string;
}

/** Says how a failed run is reported. Give exactly one of `task`, `http` and `shell`. */
export interface FailureOptions {
  /** The name of a handler. Its input is a `RunFailure`. */
  readonly task?: string;
  /** A webhook. A worker must list its origin in `executors.http.allow`. */
  readonly http?: string | FailureRequest;
  /** A command, which gets the failure in `ORRERY_FAILURE_*` variables. A worker must enable `executors.shell`. */
  readonly shell?: string;
  /** Default: 22 attempts over about two hours. If given, omitted fields have the values in `DEFAULT_RETRY`. */
  readonly retry?: Partial<Retry>;
  /** The timeout of one attempt, in milliseconds. Default 60,000. */
  readonly timeoutMs?: number;
  /** Selects the workers that can send the notification. The route of the failed task does not apply. */
  readonly route?: Route;
}

export const FAILURE_OPTIONS = Object.freeze({
  task: true,
  http: true,
  shell: true,
  retry: true,
  timeoutMs: true,
  route: true,
} satisfies Record<keyof FailureOptions, true>);

/** Converts the option `onFailure` to the form that a task definition stores. */
export function notificationFrom(options: FailureOptions, retry: Retry): Notification {
  const { route } = options;
  const work = { executor: executorOf(options), retry, ...fieldValues(FIELDS.work, options) };
  return { ...work, simulate: DEFAULT_SIMULATE, ...(route !== undefined && { route }) };
}

function executorOf({ task, http, shell }: FailureOptions): Notification['executor'] {
  const count = [task, http, shell].filter((given) => given !== undefined).length;
  if (count !== 1) throw new TaskRejected(`onFailure: give exactly one of task, http and shell, not ${count}`);
  if (task !== undefined) return functionCall(task, { value: null });
  if (shell !== undefined) return { kind: 'shell', command: shell };
  assert(http !== undefined, 'exactly one of the three is given');
  const request = typeof http === 'string' ? { url: http } : http;
  return { kind: 'http', method: 'POST', headers: {}, body: '', done: ['2xx'], ...request };
}
