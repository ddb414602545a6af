import { itemAt } from '../../../../runtime/collections/lists.js';
import type { Plain } from '../../../../runtime/schema/data.js';
import { plainKey } from '../../linearizability/index.js';
import type { Budget } from '../budget.js';
import { keysOf, type Evidence, type Namer } from '../graph/evidence.js';
import { Fan } from '../graph/fan.js';
import { at, KIND, type GraphBuilder, type Kind } from '../graph/graph.js';
import type { Installed, ListOrder, ListRead } from './list-orders.js';
import type { TransactionHistory } from '../history/transaction.js';
import { formatValue } from '../history/format-value.js';
import type { WritesByValue } from '../history/writes.js';

/**
 * Infers the dependencies between transactions in the list-append workload. Suppose that A, B and C appended 1, 2 and
 * 3, the longest read is [1 2], and R read [1]. The edges are A → B and B → C (ww), A → R (wr), and R → B (rw).
 *
 * `addTo` adds the edges to the graph, which stores no reasons. `explain` finds the reason for one edge again.
 */
export class ListDependencies implements Evidence {
  constructor(
    private readonly history: TransactionHistory,
    private readonly writes: readonly WritesByValue[],
    private readonly orders: readonly ListOrder[],
    private readonly isCommitted: readonly boolean[],
  ) {}

  addTo(graph: GraphBuilder, budget: Budget): void {
    for (const order of this.orders) {
      budget.spend(1 + order.reads.length + order.installed.length);
      const { installed } = order;
      const unreadWriters = [...new Set(this.unreadOf(order).map(({ transaction }) => transaction))];
      const last = installed.at(-1)?.transaction;
      // ww: each append precedes the next, and the last one that was read precedes those that nobody read.
      installed.forEach(({ transaction }, place) => {
        const after = installed[place + 1]?.transaction ?? transaction;
        if (after !== transaction) graph.add(transaction, after, KIND.ww);
      });
      if (last !== undefined) for (const one of unreadWriters) if (one !== last) graph.add(last, one, KIND.ww);
      // wr and rw: a read follows the last append that it saw, and precedes the first that it missed.
      const fan = new Fan(graph, unreadWriters);
      const nextOfOthers = findNextOfOthers(installed);
      for (const read of order.reads) {
        const { transaction } = read;
        const writer = lastSeenBy(order, read)?.transaction;
        const next = firstMissedBy(order, read, nextOfOthers);
        if (writer !== undefined && writer !== transaction) graph.add(writer, transaction, KIND.wr);
        // A read that missed nothing in `installed` precedes all unread appends, except those of its own `writer`.
        if (next === undefined) fan.link(transaction, KIND.rw, 0, unreadWriters.length, writer);
        else if (next.transaction !== transaction) graph.add(transaction, next.transaction, KIND.rw);
      }
      for (const stray of order.strays) {
        const writer = this.writerOfLast(order, stray);
        if (writer !== undefined && writer !== stray.transaction) graph.add(writer, stray.transaction, KIND.wr);
      }
    }
  }

  explain(from: number, to: number, kind: Kind, nameOf: Namer): string {
    for (const key of keysOf(this.history.transactions[to])) {
      const order = itemAt(this.orders, key);
      let reason: string | undefined;
      if (kind === KIND.ww) reason = this.explainWrite(order, from, to, nameOf);
      else if (kind === KIND.wr) reason = this.explainRead(order, from, to, nameOf);
      else reason = this.explainMissed(order, from, to, nameOf);
      if (reason !== undefined) return reason;
    }
    return `${nameOf(from)} precedes ${nameOf(to)}`;
  }

  private explainWrite(order: ListOrder, from: number, to: number, nameOf: Namer): string | undefined {
    const { installed, longest } = order;
    if (longest === undefined) return undefined;
    const place = installed.findIndex(
      ({ transaction }, index) => transaction === from && installed[index + 1]?.transaction === to,
    );
    const before = installed[place];
    const after = installed[place + 1];
    const shown = `the order is shown by ${nameOf(longest.transaction)}, which read ${this.listName(order)} = ${formatValue(longest.list)}`;
    if (before !== undefined && after !== undefined) {
      return `${nameOf(to)} appended ${formatValue(after.element)} to ${this.listName(order)} after ${nameOf(from)} appended ${formatValue(before.element)}; ${shown}`;
    }
    const late = this.unreadOf(order).find(({ transaction }) => transaction === to);
    const last = installed.at(-1);
    if (late === undefined || last?.transaction !== from) return undefined;
    return `${nameOf(to)} appended ${formatValue(late.element)} to ${this.listName(order)} after ${nameOf(from)} appended ${formatValue(last.element)}; ${shown}, without ${formatValue(late.element)}`;
  }

  private explainRead(order: ListOrder, from: number, to: number, nameOf: Namer): string | undefined {
    const read = order.reads.find((one) => one.transaction === to && lastSeenBy(order, one)?.transaction === from);
    const stray = order.strays.find((one) => one.transaction === to && this.writerOfLast(order, one) === from);
    const found = read ?? stray;
    if (found === undefined) return undefined;
    const element = read === undefined ? found.list.at(-1) : lastSeenBy(order, read)?.element;
    return `${nameOf(to)} read ${this.listName(order)} = ${formatValue(found.list)}, which includes ${nameOf(from)}'s append of ${formatValue(element)}`;
  }

  private explainMissed(order: ListOrder, from: number, to: number, nameOf: Namer): string | undefined {
    const nextOfOthers = findNextOfOthers(order.installed);
    for (const read of order.reads) {
      if (read.transaction !== from) continue;
      const next = firstMissedBy(order, read, nextOfOthers);
      const missed = next ?? this.unreadOf(order).find(({ transaction }) => transaction === to);
      if (missed?.transaction !== to) continue;
      return `${nameOf(from)} read ${this.listName(order)} = ${formatValue(read.list)}, so it did not see ${nameOf(to)}'s append of ${formatValue(missed.element)}`;
    }
    return undefined;
  }

  /** The committed appends that no read shows. Lists only grow, so they follow every element that was read. */
  private unreadOf({ key }: ListOrder): readonly Installed[] {
    const unread: Installed[] = [];
    for (const { transaction, step, isSeen, place } of this.writes[key]?.values() ?? []) {
      if (isSeen || place !== undefined || this.isCommitted[transaction] !== true) continue;
      const element = this.history.transactions[transaction]?.steps[step]?.value ?? null;
      unread.push({ transaction, element });
    }
    return unread;
  }

  /** The writer of a read's last element. The read depends on it, even if other reads disagree about the order. */
  private writerOfLast({ key }: ListOrder, { list }: ListRead): number | undefined {
    const last: Plain = list.at(-1) ?? null;
    const writer = this.writes[key]?.get(plainKey(last))?.transaction;
    return writer !== undefined && this.isCommitted[writer] === true ? writer : undefined;
  }

  private listName({ key }: ListOrder): string {
    return itemAt(this.history.keyNames, key);
  }
}

function lastSeenBy({ installed, installedWithin }: ListOrder, { list }: ListRead): Installed | undefined {
  return installed[at(installedWithin, list.length) - 1];
}

/**
 * If the final list is [1 2 3] and the read returned [1 2], this is the append of 3. If one transaction appended both 2
 * and 3, it is the first later append by a different transaction.
 */
function firstMissedBy(order: ListOrder, { list }: ListRead, nextOfOthers: Int32Array): Installed | undefined {
  const seenCount = at(order.installedWithin, list.length);
  return order.installed[seenCount === 0 ? 0 : at(nextOfOthers, seenCount - 1)];
}

/** For each position in the list, finds the next position whose element was appended by a different transaction. */
function findNextOfOthers(installed: readonly Installed[]): Int32Array {
  const next = new Int32Array(installed.length);
  for (let place = installed.length - 1; place >= 0; place--) {
    const isSame = installed[place]?.transaction === installed[place + 1]?.transaction;
    next[place] = isSame ? (next[place + 1] ?? 0) : place + 1;
  }
  return next;
}
