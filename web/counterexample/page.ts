import { describeOperation, type Counterexample } from '../../sim/checkers/linearizability/index.js';
import { historiesPage } from '../histories-page.js';
import { escapeText } from '../report/markup.js';
import { historyPicture } from './history-picture.js';
import { ORDERED_SHOWN_MAX } from './shown-operations.js';
import { COUNTEREXAMPLE_STYLE } from './style.js';

/** A history that is not linearizable. */
export interface FailedHistory {
  /** Usually the file name. */
  readonly title: string;
  readonly model: string;
  readonly counterexample: Counterexample;
}

/** The maximum number of linearized operations to list. Longer tables make browsers slow. */
const ORDERED_LISTED_MAX = 1000;

/** Renders histories that are not linearizable as a self-contained HTML page. */
export function counterexamplePage(histories: readonly FailedHistory[]): string {
  const [first] = histories;
  const title =
    histories.length === 1 && first !== undefined
      ? `${first.title} is not linearizable`
      : 'Histories that are not linearizable';
  return historiesPage(histories, { title, legend: LEGEND, style: COUNTEREXAMPLE_STYLE, section });
}

const LEGEND =
  'Time runs from left to right. Each bar spans an operation from call to return, and is dashed if the outcome is unknown. ' +
  'The numbers show the longest valid order found, each at a time when the operation could have taken effect. ' +
  'Red is the first result that fits no valid order. Orange operations started before it returned and do not fit either. Grey operations came later.';

function section({ title, model, counterexample }: FailedHistory): string {
  const { culprit, key, prefix, states, isArgued = false } = counterexample;
  const what = escapeText(describeOperation(culprit));
  const part = key === null ? '' : ` (key <code>${escapeText(key)}</code>)`;
  const line = culprit.line > 0 ? `, line ${culprit.line}` : '';
  const failing = `Checked as a ${escapeText(model)}${part}. The failing operation is <code>${what}</code> (process ${escapeText(String(culprit.process))}${line}).`;
  const ordered =
    `Before it, ${prefix.length} operation${prefix.length === 1 ? '' : 's'} can be linearized, ` +
    `ending in state ${states.map((state) => `<code>${escapeText(state)}</code>`).join(' or ')}.`;
  const numbered = prefix.length === 0 ? '' : 'It contradicts the numbered operations.';
  const sum = `${failing} ${isArgued ? numbered : ordered}`;
  const [why, behind] = isArgued
    ? ['Why this result is impossible', 'Conflicting operations']
    : ['Why no operation can come next', 'The longest valid order'];
  const list = isArgued && prefix.length === 0 ? '' : `<h3>${behind}</h3>${order(counterexample)}`;
  return (
    `<section><h2>${escapeText(title)}</h2><p>${sum}</p><div class="wide">${historyPicture(title, counterexample)}</div>` +
    `<h3>${why}</h3>${reasons(counterexample)}${list}</section>`
  );
}

function reasons({ refusals }: Counterexample): string {
  return `<ul class="why">${refusals.map(({ reason }) => `<li>${escapeText(reason)}</li>`).join('')}</ul>`;
}

function order({ prefix, prefixStates, initialState }: Counterexample): string {
  const left = Math.max(0, prefix.length - ORDERED_LISTED_MAX);
  const rows = prefix.slice(left).map((operation, index) => {
    const cells = [
      String(operation.process),
      String(operation.line),
      describeOperation(operation),
      prefixStates[left + index] ?? '',
    ];
    return `<tr><td class="number">${left + index + 1}</td>${cells.map((cell) => `<td>${escapeText(cell)}</td>`).join('')}</tr>`;
  });
  const head = '<tr><th>number</th><th>process</th><th>line</th><th>operation</th><th>state after it</th></tr>';
  const first = left === 0 ? ['0', 'initial state', initialState] : ['…', `${left} earlier operations`, '…'];
  const [number = '', what = '', state = ''] = first.map(escapeText);
  const start = `<tr><td class="number">${number}</td><td></td><td></td><td>${what}</td><td>${state}</td></tr>`;
  const hidden = rows.length - ORDERED_SHOWN_MAX;
  if (hidden <= 0) return `<table>${head}${start}${rows.join('')}</table>`;
  return (
    `<details><summary>${hidden} earlier operations, not in the picture</summary><table>${head}${start}${rows.slice(0, hidden).join('')}</table></details>` +
    `<table>${head}${rows.slice(hidden).join('')}</table>`
  );
}
