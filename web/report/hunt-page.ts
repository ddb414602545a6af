import type { HuntDocument } from '../../sim/hunt/files/document.js';
import type { FailureGroup } from '../../sim/hunt/outcomes/reduction.js';
import { describeFailures, describeWarnings, isVacuous } from '../../sim/usage/findings.js';
import { htmlPage } from './html-page.js';
import { escapeText } from './markup.js';

const GROUPS_MAX = 100;
const STYLE = `.bad { color: var(--bad); } .good { color: var(--good); } table { width: 100%; margin: 14px 0; }
td { vertical-align: top; overflow-wrap: anywhere; } td + td { width: 22%; } td p { margin: 2px 0; }
.share { height: 8px; background: var(--rule); } .share div { height: 100%; background: var(--raft); }`;

const ENDINGS = Object.freeze({
  finished: 'All seeds were run.',
  'stopped-at-failure': 'The hunt stopped after finding the requested number of failures.',
  interrupted: 'The hunt was interrupted.',
  'time-budget': 'The time budget ran out before all seeds were run.',
});

/** Renders the results of `orrery hunt`, or of all shards of one hunt, as a self-contained HTML page. */
export function huntPage(documents: readonly HuntDocument[]): string {
  const title = 'Orrery hunt report';
  return htmlPage(title, STYLE, `<h1>${title}</h1>${documents.map(scenarioSection).join('')}`);
}

function scenarioSection(document: HuntDocument): string {
  const { scenario, seeds, runs, groups, ending, sometimes, faults = {}, findings } = document;
  const failed = runs.filter(({ verdict }) => verdict !== 'passed').length;
  const verdict = failed > 0 ? `${count(failed)} failed` : isVacuous(findings) || runs.length === 0 ? 'vacuous' : 'ok';
  const steps = runs.reduce((sum, run) => sum + run.steps, 0);
  const common = groups.toSorted((a, b) => b.seeds - a.seeds).slice(0, GROUPS_MAX);
  const reachedIn = (name: string): number => runs.filter(({ reached }) => (reached[name] ?? 0) > 0).length;
  return [
    `<h2>${escapeText(scenario)}: <span class="${verdict === 'ok' ? 'good' : 'bad'}">${verdict}</span></h2>`,
    `<p>${count(runs.length)} of the seeds ${seeds.first}..${seeds.last}, ${count(steps)} steps. ${ENDINGS[ending]}</p>`,
    ...describeFailures(findings).map((line) => `<p class="bad">${escapeText(line)}</p>`),
    ...describeWarnings(findings).map((warning) => `<p>Warning: ${escapeText(warning)}</p>`),
    table(
      'failure groups',
      common.map((group) => row(describeGroup(group, document), group.seeds, failed)),
    ),
    groups.length > common.length ? `<p>${count(groups.length - common.length)} rarer groups are not shown.</p>` : '',
    table(
      'sometimes',
      sometimes.names.map((name) => row(escapeText(name), reachedIn(name), runs.length)),
    ),
    table(
      'faults injected',
      Object.entries(faults).map(([kind, injected]) =>
        row(`${escapeText(kind)} (${count(injected.count)})`, injected.seeds, runs.length),
      ),
    ),
  ].join('');
}

function describeGroup({ name, firstSeed }: FailureGroup, { runs }: HuntDocument): string {
  const first = runs.find(({ seed }) => seed === firstSeed);
  const message = first?.nondeterminism ?? first?.violations[0]?.message ?? '';
  return `<b>${escapeText(name)}</b><p class="quiet">${escapeText(`seed ${firstSeed}: ${message}`)}</p>`;
}

function table(head: string, rows: readonly string[]): string {
  return rows.length === 0 ? '' : `<table><tr><th>${head}</th><th>seeds</th></tr>${rows.join('')}</table>`;
}

function row(html: string, seeds: number, of: number): string {
  const percent = Math.ceil((100 * seeds) / Math.max(1, of));
  const bar = `<div class="share"><div style="width: ${percent}%"></div></div>`;
  return `<tr><td>${html}</td><td>${count(seeds)} of ${count(of)}${bar}</td></tr>`;
}

function count(value: number): string {
  return value.toLocaleString('en-GB');
}
