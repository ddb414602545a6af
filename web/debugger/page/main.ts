import { unpackPageData, type PageData } from '../file/page-data.js';
import { findStep, NO_EVENT } from '../timeline/timeline.js';
import type { ShownRun } from '../timeline/shown-run.js';
import { charts } from './chart/charts.js';
import { box, element, fill, span, type Child } from './elements.js';
import { followLinks } from './links.js';
import { sourcePanel } from './panels/source-panel.js';
import { stepPanel } from './panels/step-panel.js';
import { tabs } from './panels/tabs.js';
import { RecordedSimulator } from './recorded-simulator.js';
import { Session, type OpenRun } from './session.js';
import { SimulatorClient } from './simulator-client.js';
import { toolbar } from './toolbar.js';
import { WhatIf } from './what-if.js';

async function readData(): Promise<PageData> {
  const text = atob(document.getElementById('data')!.textContent);
  const bytes = new Uint8Array(text.length);
  for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index);
  const unzipped = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'));
  return unpackPageData(new Uint8Array(await new Response(unzipped).arrayBuffer()));
}

/**
 * Opens the original run. The debugger file already contains its events, so they appear immediately. The simulator
 * reruns the seed in the background to get actor states and messages.
 */
function openOriginal({ run, simulation, difference }: PageData, status: HTMLElement): OpenRun {
  if (simulation === undefined) return run;
  const { order, runner } = simulation;
  // The browser only repeats the run that Node made just now, which proves nothing about an artifact that differs.
  const showSuccess = (success: Child): void =>
    fill(
      status,
      difference === undefined ? success : span('bad', '✕ Not the saved run'),
      ', fingerprint ',
      element('code', {}, run.fingerprint),
    );
  if (!('code' in runner)) {
    showSuccess('Recorded in Node');
    return { ...run, plan: order.runCase.plan, simulator: new RecordedSimulator(run, runner.isServed) };
  }
  const progress = element('progress', { value: 0 });
  fill(status, 'Simulating ', progress);
  const simulator = new SimulatorClient(runner.code, (share) => (progress.value = share));
  simulator
    .ask('record', order, run.timeline)
    .then((fingerprint) => {
      if (fingerprint !== run.fingerprint)
        throw new Error(`its fingerprint is ${fingerprint}, but was ${run.fingerprint} in Node`);
      showSuccess(span('good', '✓ Reproduced in this browser'));
    })
    .catch((error: Error) => {
      // The simulation in the browser differs from the run embedded in the file, so its actor states would be
      // misleading.
      simulator.end('States and messages are not shown, because this browser did not reproduce the run.');
      fill(status, span('bad', `✕ Not reproduced in this browser: ${error.message}`));
    });
  return { ...run, plan: order.runCase.plan, simulator };
}

function show(data: PageData): void {
  const { title, difference, run, simulation } = data;
  const status = element('div', { id: 'status', role: 'status' });
  const session = new Session(data, openOriginal(data, status));
  const whatIf = simulation && new WhatIf(session, simulation);
  const lists = tabs(session, whatIf);
  const source = simulation && sourcePanel(session, simulation.runner);
  const linkNotice = element('div', { className: 'notice banner', role: 'alert', hidden: true });
  fill(
    document.body,
    element('header', {}, span('brand', 'Orrery'), element('h1', {}, title), status),
    difference !== undefined && element('div', { className: 'banner difference', role: 'alert' }, difference),
    linkNotice,
    toolbar(session, whatIf, lists.commands),
    charts(session, whatIf),
    element('main', {}, lists.panel, stepPanel(session, whatIf, source), source?.panel),
  );
  session.notify('runs', 'active');
  session.select(firstSelection(run));
  followLinks(session, whatIf, linkNotice);
}

/** The violation. If that has no event, the first statement of its cause, or else the last event that led directly to it. */
function firstSelection({ story, cause, timeline }: ShownRun): number {
  const violation = story.findLast(({ isViolation }) => isViolation)?.event ?? 0;
  const candidates = [
    violation,
    findStep(timeline, cause?.rows[0]?.step ?? ''),
    story.findLast(({ isKey }) => isKey === true)?.event,
    story.findLast(({ event }) => event !== NO_EVENT)?.event,
  ];
  return candidates.find((event) => event !== undefined && event !== NO_EVENT) ?? timeline.atUs.length - 1;
}

readData()
  .then(show)
  .catch((error: unknown) =>
    document.body.prepend(box('notice bad', `This page cannot be opened; the file may be damaged. ${String(error)}`)),
  );
