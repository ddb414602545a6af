import type { Anomaly, AnomalyInstance, TransactionCheckResult } from '../../sim/checkers/transactions/index.js';
import { historiesPage } from '../histories-page.js';
import { escapeText } from '../report/markup.js';
import { cyclePicture } from './cycle-picture.js';
import { TRANSACTIONS_STYLE } from './style.js';

/** A transaction history with anomalies. */
export interface CheckedTransactions {
  /** Usually the file name. */
  readonly title: string;
  readonly result: TransactionCheckResult;
}

const INSTANCES_MAX = 3;

const LEGEND =
  'An arrow means that one transaction must come before the next. ww: the next one overwrote its write. wr: the next one read its write. ' +
  'rw: it did not see a write of the next one. process and realtime: they ran in this order. Transactions that form a cycle have no serial order.';

/** Renders the anomalies in transaction histories as a self-contained HTML page. */
export function transactionsPage(histories: readonly CheckedTransactions[]): string {
  const title = histories.length === 1 ? `Anomalies in ${histories[0]?.title ?? ''}` : 'Transaction anomalies';
  return historiesPage(histories, { title, legend: LEGEND, style: TRANSACTIONS_STYLE, section });
}

function section({ title, result }: CheckedTransactions): string {
  const { verdict, consistency, ruledOut, anomalies } = result;
  const sum =
    `Checked as ${consistency}: <strong class="${verdict}">${verdict}</strong>. ` +
    `Ruled out: ${ruledOut.join(', ')}, and all stronger models.`;
  return `<section><h2>${escapeText(title)}</h2><p>${sum}</p>${anomalies.map(anomalySection).join('')}</section>`;
}

function anomalySection({ name, meaning, count, isForbidden, instances }: Anomaly): string {
  const shown = instances.slice(0, INSTANCES_MAX);
  const more = count > shown.length ? `<p class="quiet">Found ${count} times; ${shown.length} are shown.</p>` : '';
  const allowed = isForbidden ? '' : ' (allowed by the model)';
  return `<h3>${escapeText(name)}${allowed}</h3><p>${escapeText(meaning)}</p>${shown.map((one) => instance(name, one)).join('')}${more}`;
}

function instance(name: string, found: AnomalyInstance): string {
  if (found.explanation === undefined) return `<div class="wide">${cyclePicture(name, found)}</div>`;
  const rows = found.transactions.map(({ name: transaction, operation, text }) => {
    const cells = [transaction, String(operation.line), String(operation.process), text];
    return `<tr>${cells.map((cell) => `<td>${escapeText(cell)}</td>`).join('')}</tr>`;
  });
  const head = '<tr><th></th><th>line</th><th>process</th><th>steps</th></tr>';
  return `<p>${escapeText(found.explanation)}</p><div class="wide"><table>${head}${rows.join('')}</table></div>`;
}
