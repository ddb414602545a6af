// The part of the URL after `#`, such as `step=n1:17&hideNode=n2`. It has the place, and the view: filters, tab and search.
import type { FaultPlan } from '../../../sim/faults/plan.js';
import { cut } from '../../../sim/explanation/format/short-value.js';
import { addressOf, findStep, NO_EVENT } from '../timeline/timeline.js';
import type { Session } from './session.js';

const PARAMETERS = new Set(['step', 'event', 'changed', 'plan', 'hide', 'show', 'hideNode', 'tab', 'search']);
const QUOTE_LENGTH_MAX = 60;

/** Called with a sentence for each part of a link that cannot be followed. */
export type Complain = (problem: string) => void;

/** The selected event and the edited fault plan. */
export function placeOf({ active, changed, event }: Session): string {
  const link = new URLSearchParams();
  if (event !== NO_EVENT) {
    const step = addressOf(active.timeline, event);
    if (findStep(active.timeline, step) === event) link.set('step', step);
    else link.set('event', String(event + 1));
  }
  if (active === changed) link.set('changed', '');
  if (changed !== undefined) link.set('plan', JSON.stringify(changed.plan));
  return link.toString().replaceAll('%3A', ':');
}

export function linkOf(session: Session): string {
  const { hiddenTypes, hiddenLanes, noiseTypes, original, tab, firstTab, query } = session;
  const view = new URLSearchParams();
  for (const type of typesIn(session)) {
    if (hiddenTypes.has(type) !== noiseTypes.includes(type)) view.append(hiddenTypes.has(type) ? 'hide' : 'show', type);
  }
  for (const [lane, node] of original.timeline.lanes.entries())
    if (hiddenLanes.has(lane)) view.append('hideNode', node);
  if (tab !== firstTab) view.set('tab', tab);
  if (query !== '') view.set('search', query);
  return `#${[placeOf(session), view.toString()].filter((part) => part !== '').join('&')}`;
}

/** Returns undefined if the link has no plan, or one that cannot be read. */
export function planIn(link: URLSearchParams, complain: Complain): FaultPlan | undefined {
  const text = link.get('plan');
  if (text === null) return undefined;
  try {
    const plan: unknown = JSON.parse(text);
    // The simulator validates the rest.
    if (typeof plan === 'object' && plan !== null) return plan as FaultPlan;
    complain('Its plan is not an object.');
  } catch {
    complain('Its plan is not valid JSON. The link may be truncated.');
  }
  return undefined;
}

export function selectPlace(link: URLSearchParams, session: Session, complain: Complain): void {
  const run = link.has('changed') ? session.changed : session.original;
  const [step, number] = [link.get('step'), link.get('event')];
  if (run === undefined) return complain('Its step is in a changed run, which could not be simulated.');
  if (step === null && number === null) return;
  const event = step === null ? Number(number) - 1 : findStep(run.timeline, step);
  if (run.timeline.atUs[event] !== undefined) session.select(event, run);
  else complain(`This run has no ${step === null ? 'event' : 'step'} ${quoted(step ?? number)}.`);
}

export function applyView(link: URLSearchParams, session: Session, complain: Complain): void {
  const { hiddenTypes, hiddenLanes, noiseTypes, original, tabs, firstTab } = session;
  for (const name of new Set(link.keys()).difference(PARAMETERS)) complain(`There is no parameter ${quoted(name)}.`);
  const [types, hidden, shown] = [typesIn(session), link.getAll('hide'), link.getAll('show')];
  for (const type of new Set([...hidden, ...shown]).difference(types))
    complain(`This run has no event type ${quoted(type)}.`);
  hiddenTypes.clear();
  for (const type of [...noiseTypes, ...hidden]) if (!shown.includes(type)) hiddenTypes.add(type);
  hiddenLanes.clear();
  for (const node of link.getAll('hideNode')) {
    const lane = original.timeline.lanes.indexOf(node);
    if (lane < 0) complain(`This run has no node ${quoted(node)}.`);
    else hiddenLanes.add(lane);
  }
  session.notify('filters');
  const tab = link.get('tab') ?? firstTab;
  if (!tabs.includes(tab)) complain(`There is no tab ${quoted(tab)}.`);
  session.showTab(tabs.includes(tab) ? tab : firstTab);
  void session.find(link.get('search') ?? '');
}

/** The keys of `Session.hiddenTypes`. */
function typesIn({ runs }: Session): ReadonlySet<string> {
  return new Set(runs.flatMap(({ timeline }) => timeline.series.map(({ kind, type }) => `${kind} ${type}`)));
}

function quoted(text: string | null): string {
  return `"${cut(text ?? '', QUOTE_LENGTH_MAX)}"`;
}
