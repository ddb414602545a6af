import type { ObservedRecord } from '../../../../runtime/actor/observation.js';
import type { Row } from '../../changes/change-log.js';
import type { ChangeReport } from '../../changes/change-tracker.js';
import type { Setup } from '../../../setup.js';
import type { Result, SinkRequest } from '../programs/protocol.js';

/** What a trial changed, and what its operations returned. */
export interface Outcome {
  readonly rows: readonly Row[];
  /** In the order in which the operations started. */
  readonly results: readonly Result[];
}

/** Builds the outcome of the current trial from observations. */
export class Collector {
  isSetUp = false;
  results: Result[] = [];
  /** The databases' reports that nobody has taken. */
  readonly reports: (ChangeReport & { readonly node: string })[] = [];
  private rows: Row[] = [];
  private readonly requests = new Set<string>();
  private readonly replicaIds: RegExp;

  constructor(private readonly setup: Setup) {
    const suffixes = setup.nodes.flatMap(({ id, hostName }) =>
      hostName === undefined ? [] : `(?<=\\b${hostName.replaceAll('.', '\\.')})${id.slice(hostName.length)}\\b`,
    );
    this.replicaIds = new RegExp(suffixes.join('|') || '\\0', 'g');
  }

  get outcome(): Outcome {
    return { rows: withoutQueueState(this.rows), results: this.results.toSorted((a, b) => a.slot - b.slot) };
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
      this.rows = this.rows.concat(JSON.parse(report.rows?.replace(this.replicaIds, '-N') ?? '[]') as Row[]);
    } else if (type === 'trial-started') {
      this.rows = [];
      this.results = [];
      this.requests.clear();
    }
  }

  private addRequest(node: string, { method, url, body, isForm, idempotencyKey }: SinkRequest, atUs: number): void {
    const [path, query] = url.split(/\?(.*)/s);
    const name = `${method} ${node.replace(this.replicaIds, '')}${path}`;
    const identity = idempotencyKey || (method === 'PUT' || method === 'DELETE' ? url + body : '');
    if (identity !== '' && this.requests.has(name + identity)) return;
    this.requests.add(name + identity);
    const value = { ...formOf(query), ...(isForm ? formOf(body) : fieldsOf(body)) };
    this.rows.push({ kind: 'request', name, value, count: 1, writtenMs: this.setup.epochMs! + atUs / 1000 });
  }
}

/** Results are compared like data, because they can hold ids and times too. */
export function resultRows(results: readonly Result[]): readonly Row[] {
  return results.map(({ operation, status = '', isRefused, value = 'null' }) => ({
    kind: 'result',
    name: `${operation} ${status || (isRefused ? 'throws' : 'returns')}`,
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
  try {
    return body.startsWith('{') ? (JSON.parse(body) as object) : body === '' ? {} : { body };
  } catch {
    return { body };
  }
}

/** The counters, markers and events of a BullMQ queue depend on its workers' timing. Only the jobs are the application's. */
function withoutQueueState(rows: readonly Row[]): readonly Row[] {
  const queues = new Set(
    rows
      .filter(({ kind, name, value }) => kind === 'key' && name.endsWith(':events') && 'jobId' in (value as object))
      .map(({ name }) => name.slice(0, -'events'.length)),
  );
  return rows.flatMap((row) => {
    const queue = [...queues].find((prefix) => row.name.startsWith(prefix)) ?? /^bull:[^:]+:/.exec(row.name)?.[0];
    if (queue === undefined) return [row];
    const { name, data, opts } = row.value as Record<string, unknown>;
    return opts === undefined
      ? []
      : [{ ...row, name: `${queue}job`, value: { name: name ?? null, data: data ?? null } }];
  });
}
