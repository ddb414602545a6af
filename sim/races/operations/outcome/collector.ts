import type { ObservedRecord } from '../../../../runtime/actor/observation.js';
import type { Row } from '../../changes/change-log.js';
import type { ChangeReport } from '../../changes/change-tracker.js';
import type { Setup } from '../../../setup.js';
import type { Result, SinkRequest } from '../programs/protocol.js';
import { required } from '../../../../runtime/assert.js';
import { withoutQueueState } from './bull-queues.js';

/** What a trial changed, and what its operations returned. */
export interface Outcome {
  readonly rows: readonly Row[];
  /** In the order in which the operations started. */
  readonly results: readonly Result[];
  /** The sorted names of what the trial wrote and Orrery cannot compare. Each can be an entry of `accept`. */
  readonly uncompared: readonly string[];
}

/** Builds the current trial's outcome from observations: the databases' changes, the results, and the requests to sinks. */
export class Collector {
  isSetUp = false;
  results: Result[] = [];
  /** The databases' reports that nobody has taken. */
  readonly reports: (ChangeReport & { readonly node: string })[] = [];
  private rows: Row[] = [];
  /** The requests to sinks that have their effect only once, however often they are sent. */
  private readonly requests = new Set<string>();
  /** Matches the `-2` of a replica's id such as `api-2`. Undefined without replicas. */
  private readonly replicaSuffix: RegExp | undefined;

  constructor(private readonly setup: Setup) {
    const suffixes = setup.nodes.flatMap(({ id, hostName }) =>
      hostName === undefined ? [] : `(?<=\\b${RegExp.escape(hostName)})${id.slice(hostName.length)}\\b`,
    );
    this.replicaSuffix = suffixes.length === 0 ? undefined : new RegExp(suffixes.join('|'), 'g');
  }

  get outcome(): Outcome {
    const { uncompared = [], compared = [] } = Object.groupBy(this.rows, ({ kind }) =>
      kind === 'uncompared' ? kind : 'compared',
    );
    return {
      rows: withoutQueueState(compared),
      results: this.results.toSorted((a, b) => a.slot - b.slot),
      uncompared: [...new Set(uncompared.map(({ name }) => name))].sort(),
    };
  }

  observe({ node, observation, atUs }: ObservedRecord): void {
    const { type } = observation;
    if (type === 'setup-ended') this.isSetUp = true;
    else if (type === 'operation-ended') this.results.push(observation as Result);
    else if (type === 'sink-request') this.addRequest(node, observation as SinkRequest, atUs);
    else if (type === 'database-changes') {
      const report = observation as ChangeReport;
      this.reports.push({ ...report, node });
      // Which replica took a job or wrote a row is noise.
      this.rows = this.rows.concat(JSON.parse(this.replaceReplicas(report.rows ?? '[]', '-N')) as Row[]);
    } else if (type === 'trial-started') {
      this.rows = [];
      this.results = [];
      this.requests.clear();
    }
  }

  private replaceReplicas(text: string, suffix: string): string {
    return this.replicaSuffix === undefined ? text : text.replace(this.replicaSuffix, suffix);
  }

  private addRequest(node: string, { method, url, body, isForm, idempotencyKey }: SinkRequest, atUs: number): void {
    const [path, query] = url.split(/\?(.*)/s);
    const name = `${method} ${this.replaceReplicas(node, '')}${path}`;
    // A real service performs a request once if it has an idempotency key, or if it is the same PUT or DELETE.
    const isIdempotent = idempotencyKey !== '' || method === 'PUT' || method === 'DELETE';
    if (isIdempotent) {
      const identity = name + (idempotencyKey || url + body);
      if (this.requests.has(identity)) return;
      this.requests.add(identity);
    }
    const value = { ...formOf(query), ...(isForm ? formOf(body) : fieldsOf(body)) };
    const writtenMs = required(this.setup.epochMs, 'the epoch of a boot') + atUs / 1000;
    this.rows.push({ kind: 'request', name, value, count: 1, writtenMs });
  }
}

/** Results are compared like data, because they can hold ids and times too. */
export function resultRows(results: readonly Result[]): readonly Row[] {
  return results.map(({ operation, status, isRefused, value = 'null' }) => ({
    kind: 'result',
    name: `${operation} ${status ?? (isRefused ? 'throws' : 'returns')}`,
    value: { value: JSON.parse(value) as unknown },
    count: 1,
  }));
}

export function allRows({ rows, results }: Outcome): readonly Row[] {
  return [...rows, ...resultRows(results)];
}

function formOf(text: string | undefined): object {
  const form = new URLSearchParams(text);
  return Object.fromEntries([...form.keys()].map((name) => [name, form.getAll(name).join()]));
}

function fieldsOf(body: string): object {
  if (body === '') return {};
  try {
    return body.startsWith('{') ? (JSON.parse(body) as object) : { body };
  } catch {
    return { body };
  }
}
