import { append } from '../../../../runtime/collections/lists.js';
import type { ObservedRecord } from '../../../../runtime/actor/observation.js';
import { HEADER, parseJson, uncompared as uncomparedRow, type Row } from '../../changes/change-log.js';
import type { ChangeReport } from '../../changes/change-tracker.js';
import { PROCESS_ACTOR } from '../../../process-nodes.js';
import type { Setup } from '../../../setup.js';
import type { Result, SinkBytes, SinkRequest } from '../programs/protocol.js';
import { required } from '../../../../runtime/assert.js';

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
  /** The reports of the databases' change logs. `Boot` removes each one when it has read it. */
  readonly reports: (ChangeReport & { readonly node: string })[] = [];
  rows: Row[] = [];
  /** The query and body of each idempotent request that a sink has received in this trial, by its identity. */
  private readonly requests = new Map<string, object>();
  /** For each URL: the identities of its PUT and DELETE requests, in order. The last one decides what the sink stores there. */
  private readonly versions = new Map<string, string[]>();

  constructor(private readonly setup: Setup) {}

  /** The outcome so far. Of the PUTs and DELETEs to one URL, all but the last are marked `(replaced)` to show which came last. */
  get outcome(): Outcome {
    const { uncompared = [], compared = [] } = Object.groupBy(this.rows, ({ kind }) =>
      kind === 'uncompared' ? kind : 'compared',
    );
    const replaced = new Set([...this.versions.values()].flatMap((all) => all.filter((one) => one !== all.at(-1))));
    return {
      rows: compared.map((row) =>
        replaced.has(row.identity ?? '') ? { ...row, value: { ...(row.value as object), '(replaced)': true } } : row,
      ),
      results: this.results.toSorted((a, b) => a.slot - b.slot),
      // What the servers do without any operation, such as a migration, is not checked.
      uncompared: this.results.length === 0 ? [] : [...new Set(uncompared.map(({ name }) => name))].sort(),
    };
  }

  observe({ node, actor, observation, atUs }: ObservedRecord): void {
    const { type } = observation;
    // A server's own actors may use the same types.
    if (actor !== '' && actor !== PROCESS_ACTOR) return;
    if (type === 'setup-ended') this.isSetUp = true;
    else if (type === 'operation-ended') this.results.push(observation as Result);
    else if (type === 'sink-request') this.addRequest(node, observation as SinkRequest, atUs);
    else if (type === 'sink-bytes')
      this.rows.push(uncomparedRow(`${this.hostNameOf(node)}:${(observation as SinkBytes).port}`));
    else if (type === 'database-changes') {
      const report = observation as ChangeReport;
      this.reports.push({ ...report, node });
      this.rows = this.rows.concat(JSON.parse(withoutReplicas(report.rows ?? '[]')) as Row[]);
    } else if (type === 'trial-started') {
      this.rows = [];
      this.results = [];
      this.requests.clear();
      this.versions.clear();
    }
  }

  private hostNameOf(node: string): string {
    return this.setup.nodes.find(({ id }) => id === node)?.hostName ?? node;
  }

  /** Adds a row for a request to a sink. Its columns are the fields of the query and the body, and the headers. */
  private addRequest(node: string, request: SinkRequest, atUs: number): void {
    const { method, url, body, isForm, idempotencyKey, headers } = request;
    const [path, query] = url.split(/\?(.*)/s);
    const name = `${method} ${this.hostNameOf(node)}${path}`;
    const writtenMs = required(this.setup.epochMs, 'the epoch of a boot') + atUs / 1000;
    // A real service performs a request once for each account if it has an idempotency key, or if it is the same PUT or DELETE.
    const replaces = method === 'PUT' || method === 'DELETE';
    const isIdempotent = replaces || idempotencyKey !== '';
    const identity = name + (idempotencyKey || url + body);
    const earlier = isIdempotent ? this.requests.get(identity) : undefined;
    const fields = earlier ?? withQuery((isForm ? formOf : fieldsOf)(withoutReplicas(body)), formOf(query));
    const value = { ...fields, ...columnsOf(headers) };
    this.rows.push({ kind: 'request', name, value, count: 1, writtenMs, ...(isIdempotent && { identity }) });
    if (isIdempotent) this.requests.set(identity, fields);
    if (replaces && (earlier === undefined || idempotencyKey === ''))
      append(this.versions, this.hostNameOf(node) + url, identity);
  }
}

/** A parameter that has the name of a field of the body gets a column such as `?id`. */
function withQuery(fields: object, query: object): object {
  const parameters = Object.entries(query).map(
    ([name, value]) => [Object.hasOwn(fields, name) ? `?${name}` : name, value] as const,
  );
  return { ...Object.fromEntries(parameters), ...fields };
}

function columnsOf(headers: SinkRequest['headers']): object {
  const columns = Object.entries(headers).map(
    ([name, value]) => [`${HEADER}${name})`, withoutReplicas(value)] as const,
  );
  return Object.fromEntries(columns);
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

/** Masks the host names that programs/replica.ts gives the replicas, because it does not matter which replica did the work. */
export function withoutReplicas(text: string): string {
  return text.replace(/-replica-\d+/g, '-replica-N');
}

function formOf(text: string | undefined): object {
  const form = new URLSearchParams(text);
  return Object.fromEntries([...form.keys()].map((name) => [name, form.getAll(name).join()]));
}

function fieldsOf(body: string): object {
  if (body === '') return {};
  try {
    return body.startsWith('{') ? (parseJson(body) as object) : { body };
  } catch {
    return { body };
  }
}
