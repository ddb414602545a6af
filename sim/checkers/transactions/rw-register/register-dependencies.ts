import { itemAt } from '../../../../runtime/collections/lists.js';
import type { Budget } from '../budget.js';
import { keysOf, type Evidence, type Namer } from '../graph/evidence.js';
import { Fan } from '../graph/fan.js';
import { KIND, type GraphBuilder, type Kind } from '../graph/graph.js';
import { NO_WRITER, type RegisterVersions, type Version } from './register-versions.js';
import type { TransactionHistory } from '../history/transaction.js';
import { formatValue } from '../history/format-value.js';
import { nextByProcess, VersionTimes } from './version-orders.js';

/**
 * The consistency assumed for each individual register. With `sequential`, versions are ordered as each process
 * observed them. With `linearizable`, they follow real time. A stronger assumption lets the checker classify anomalies
 * more precisely.
 */
export type KeyOrder = 'unknown' | 'sequential' | 'linearizable';
export const KEY_ORDERS: readonly KeyOrder[] = ['unknown', 'sequential', 'linearizable'];

/** The kinds of edge from the readers and the writer of a version to the writer of a later version. */
interface Links {
  readonly ofReaders: Kind;
  readonly ofWriter: Kind;
}

// An order that rests on an assumption gets a kind of its own, so that the anomaly's name shows the assumption.
const FOR_SURE: Links = { ofReaders: KIND.rw, ofWriter: KIND.ww };
const BY_PROCESS: Links = { ofReaders: KIND.rwByProcess, ofWriter: KIND.rwByProcess };
const BY_TIME: Links = { ofReaders: KIND.rwByTime, ofWriter: KIND.rwByTime };

/**
 * Infers the dependencies between transactions in the rw-register workload. A *version* is a value of a register, with
 * its `writer`, its `readers`, and its `updaters`: the readers that then overwrote it. Versions are keyed by writer.
 *
 * Unlike a list, a register does not show the order of its writes. Version A is known to precede version B only if:
 * - the writer of B read A first, or A is the initial value;
 * - a transaction that saw A completed before one that saw B started (by time); or
 * - one process saw A and then B (by process).
 *
 * The writer and the readers of A then precede the writer of B. `addTo` adds these edges to the graph, which stores no
 * reasons. `explain` finds the reason for one edge again.
 */
export class RegisterDependencies implements Evidence {
  private readonly byProcess: Links;
  private readonly byTime: Links;

  constructor(
    private readonly history: TransactionHistory,
    private readonly registers: readonly RegisterVersions[],
    private readonly isCommitted: readonly boolean[],
    keyOrder: KeyOrder,
  ) {
    this.byProcess = keyOrder === 'sequential' ? FOR_SURE : BY_PROCESS;
    this.byTime = keyOrder === 'linearizable' ? FOR_SURE : BY_TIME;
  }

  addTo(graph: GraphBuilder, budget: Budget): void {
    for (const versions of this.registers) {
      for (const { readers } of versions.values()) budget.spend(1 + readers.size);
      const times = new VersionTimes(this.history.transactions, versions, this.isCommitted);
      // `spans` sorts the versions so that those after a given one in real time are a tail, from `firstAfter(span)` on.
      // A fan links a transaction to such a tail with few edges.
      const writersByTime = times.spans.map(({ version }) => version.writer);
      const all = new Fan(graph, writersByTime);
      for (const version of versions.values()) addReads(graph, version);
      // `addReads` has covered the updaters. The other reasons follow: the initial value, time and process.
      const first = versions.get(NO_WRITER);
      if (first !== undefined) linkLater(graph, versions, first, all, 0, FOR_SURE);
      for (const span of times.spans) {
        linkLater(graph, versions, span.version, all, times.firstAfter(span), this.byTime);
      }
      for (const [version, later] of nextByProcess(this.history.transactions, versions)) {
        const writers = [...later].filter((writer) => this.isCommitted[writer]);
        linkLater(graph, versions, version, new Fan(graph, writers), 0, this.byProcess);
      }
    }
  }

  explain(from: number, to: number, kind: Kind, nameOf: Namer): string {
    for (const key of keysOf(this.history.transactions[to])) {
      const versions = itemAt(this.registers, key);
      const name = itemAt(this.history.keyNames, key);
      const reason =
        kind === KIND.wr
          ? explainRead(versions, from, to, name, nameOf)
          : this.explainLater(versions, from, to, kind, name, nameOf);
      if (reason !== undefined) return reason;
    }
    return `${nameOf(from)} precedes ${nameOf(to)}`;
  }

  private explainLater(
    versions: RegisterVersions,
    from: number,
    to: number,
    kind: Kind,
    name: string,
    nameOf: Namer,
  ): string | undefined {
    const later = versions.get(to);
    if (later === undefined) return undefined;
    // A ww edge starts at a version's writer, and an rw edge at a reader. The other kinds start at either.
    const startsAt = ({ writer, readers }: Version): boolean =>
      (kind !== KIND.rw && writer === from) || (kind !== KIND.ww && readers.has(from));
    for (const version of versions.values()) {
      if (!startsAt(version) || version === later) continue;
      const why = this.whyLater(versions, version, later, kind, nameOf);
      if (why === undefined) continue;
      const did = version.writer === from ? 'wrote' : 'read';
      const [before, after] = [version, later].map(({ value }) => formatValue(value));
      return `${nameOf(from)} ${did} ${name} = ${before} before ${nameOf(to)} wrote ${after}, because ${why}`;
    }
    return undefined;
  }

  private whyLater(
    versions: RegisterVersions,
    before: Version,
    after: Version,
    kind: Kind,
    nameOf: Namer,
  ): string | undefined {
    const { transactions } = this.history;
    if (before.writer === NO_WRITER) return `${formatValue(before.value)} is the initial value`;
    if (before.updaters.has(after.writer))
      return `${nameOf(after.writer)} read ${formatValue(before.value)} before its write`;
    if (isOf(this.byProcess, kind) && nextByProcess(transactions, versions).get(before)?.has(after.writer) === true) {
      return 'one process observed the two values in this order';
    }
    if (!isOf(this.byTime, kind)) return undefined;
    const { spans } = new VersionTimes(transactions, versions, this.isCommitted);
    const [early, late] = [before, after].map((version) => spans.find((span) => span.version === version));
    if (early === undefined || late === undefined) return undefined;
    const ended = itemAt(transactions, early.firstToEnd).operation.returnedAt;
    const started = itemAt(transactions, late.lastToStart).operation.calledAt;
    if (ended >= started) return undefined;
    const first = nameOf(early.firstToEnd);
    const last = nameOf(late.lastToStart);
    return `${first} saw ${formatValue(before.value)} and completed before the start of ${last}, which saw ${formatValue(after.value)}`;
  }
}

function isOf({ ofReaders, ofWriter }: Links, kind: Kind): boolean {
  return kind === ofReaders || kind === ofWriter;
}

function explainRead(
  versions: RegisterVersions,
  from: number,
  to: number,
  name: string,
  nameOf: Namer,
): string | undefined {
  const version = versions.get(from);
  if (version?.readers.has(to) !== true) return undefined;
  return `${nameOf(to)} read ${name} = ${formatValue(version.value)}, which ${nameOf(from)} wrote`;
}

/**
 * Adds the dependency edges for one version of a register. The version's writer precedes each of its readers (wr). If a
 * reader then overwrote the version, all other readers precede that transaction (rw).
 */
function addReads(graph: GraphBuilder, { writer, readers, updaters }: Version): void {
  if (writer === NO_WRITER) return;
  for (const reader of readers) graph.add(writer, reader, KIND.wr);
  const fan = new Fan(graph, [...updaters]);
  for (const reader of readers) fan.link(reader, KIND.rw);
}

/** Links a version's writer and readers to the later writers, which are the targets of `fan` from index `from` on. */
function linkLater(
  graph: GraphBuilder,
  versions: RegisterVersions,
  { writer, readers }: Version,
  fan: Fan,
  from: number,
  links: Links,
): void {
  if (from >= fan.size) return;
  // One helper vertex leads to all the later writers, so that most readers need only one edge.
  const hub = graph.addVertex();
  fan.link(hub, KIND.pass, from, fan.size, writer);
  if (writer !== NO_WRITER) graph.add(writer, hub, links.ofWriter);
  for (const reader of readers) {
    // A reader that also wrote to this register may be one of the targets of `hub`. An edge to `hub` would then create
    // a false cycle from the reader to itself, so link it with `fan.link`, which skips the reader.
    if (versions.has(reader)) fan.link(reader, links.ofReaders, from, fan.size, writer);
    else graph.add(reader, hub, links.ofReaders);
  }
}
