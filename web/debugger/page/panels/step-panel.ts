import { shortValue } from '../../../../sim/explanation/format/short-value.js';
import type { StateChange } from '../../../../sim/explanation/state/state-changes.js';
import type { RanLine } from '../../../../sim/world/host/machine.js';
import { describeCommands, type MachineStep } from '../../replay/machine-step.js';
import { outlineOf, type Outline } from '../../replay/outline.js';
import type { Inspection } from '../../replay/recorded-run.js';
import type { Restart } from '../../replay/restarts.js';
import type { ContextCall } from '../../replay/turn-details.js';
import { addressOf, causeOf, findStep, seriesOf } from '../../timeline/timeline.js';
import { box, button, element, fill, inBatches, note, span, type Child } from '../elements.js';
import type { Session } from '../session.js';
import type { WhatIf } from '../what-if.js';
import { eventHeadline } from '../../timeline/captions.js';
import { timeText } from '../format.js';
import type { SourcePanel } from './source-panel.js';
import { valueRow, valueTree } from './value-tree.js';
import { lineOutcome } from '../../../../sim/explanation/process/step-lines.js';
import type { RecordedStep } from '../../timeline/shown-run.js';

const STATE_SOURCES = Object.freeze({
  recover: ' built the state from this stored data:',
  init: ' built a new state, without any stored data.',
  save: ' had stored the state, and the runtime restored it.',
});

/** Shows the selected event: its payload, the handler's effects and state changes, and the resulting state. */
export function stepPanel(session: Session, whatIf: WhatIf | undefined, source: SourcePanel | undefined): HTMLElement {
  const [head, headline] = [box('head'), element('div', { className: 'headline', ariaLive: 'polite' })];
  const details = element('div', { id: 'details' });
  const contents = (value: unknown): HTMLElement => valueTree(session, outlineOf(value, 'contents', session.expanded));
  let hasDetails = false;
  const withoutSimulator = (why: string): void => {
    const fields = session.active.timeline.fields[session.event] ?? null;
    fill(details, fields !== null && contents(fields), why !== '' && note(why));
  };
  session.on(['selection'], () => {
    const { active, event, data, nowUs } = session;
    fill(
      head,
      element('h2', {}, `Step ${addressOf(active.timeline, event)}`),
      span('when', active === session.changed && 'what if · ', timeText(data, nowUs)),
    );
    fill(headline, eventHeadline(active.timeline, event), sending(session));
    details.ariaBusy = String(active.simulator !== undefined);
    // The simulator responds within milliseconds. Keep showing the previous event's details until then, to avoid
    // flicker.
    if (!hasDetails)
      withoutSimulator(
        active.simulator
          ? 'States and messages will appear when the simulation finishes.'
          : active.story.length > 0
            ? ''
            : active.remark,
      );
  });
  session.on(['inspection'], () => {
    const inspection = session.inspection!;
    hasDetails = true;
    details.ariaBusy = 'false';
    if (inspection instanceof Error) return withoutSimulator(inspection.message);
    const { turn } = inspection;
    const machine = (turn ?? inspection.recorded)?.machine;
    const message = inspection.contents !== undefined && contents(inspection.contents);
    const { lanes } = session.active.timeline;
    const { lane, actor } = seriesOf(session.active.timeline, session.event);
    if (machine !== undefined) fill(headline, `${lanes[lane]}/${actor} ${describeCommands(machine)}`);
    const code = codeSection(inspection.recorded, session, source);
    fill(
      details,
      ...(machine === undefined
        ? [message]
        : [...machineSections(machine, code, session), message && section('Raft message', [message])]),
      whatIf && messageActions(whatIf),
      ...inspection.restarts.flatMap((restart) => restartSections(restart, session, source)),
      turn && section('Changes', inBatches(turn.changes, changeRow)),
      turn &&
        section(
          'Effects',
          inBatches(turn.calls, (call) => callRow(call, session, source)),
        ),
      ...(session.active.steps === undefined
        ? [stateSection(session, inspection)]
        : recordedSections(inspection.recorded, machine === undefined && code, session)),
    );
  });
  return element('section', { className: 'panel', ariaLabel: 'Step' }, head, box('pane', headline, details));
}

function restartSections(
  { actor, by, code = '', stored, changes }: Restart<Outline>,
  session: Session,
  source: SourcePanel | undefined,
): readonly Child[] {
  const name = element('b', {}, by === 'save' ? 'context.save' : by);
  const how = box('tree call', source?.linkToFunction(code), name, STATE_SOURCES[by]);
  return [
    section(`Restart of ${actor}`, stored === undefined ? [how] : [how, valueTree(session, stored)]),
    changes && section(`What the restart changed in ${actor}`, inBatches(changes, changeRow)),
  ];
}

/** The details of a step in a run with processes. Sections without rows are left out. */
function recordedSections(recorded: RecordedStep | undefined, code: Child, session: Session): readonly Child[] {
  const { received = [], sent = [], notes = [] } = recorded?.process ?? {};
  const noteRows = (...kinds: readonly string[]): readonly HTMLElement[] =>
    notes
      .filter(({ kind }) => kinds.includes(kind))
      .map(({ kind, text }) => box(`tree text ${kind === 'stderr' || kind === 'loss' ? 'bad' : ''}`, text));
  const sections = {
    Received: received.map(({ from, text, sentAt }) =>
      box('tree text', text, span('note', ` from ${from}, sent at `, stepLink(session, sentAt))),
    ),
    Sent: [
      ...sent.map(({ to, text, receivedAt }) =>
        box(
          'tree text',
          text,
          span(
            'note',
            ` to ${to}, `,
            ...(receivedAt ? ['received at ', stepLink(session, receivedAt)] : ['not received']),
          ),
        ),
      ),
      ...(recorded?.turn?.sent ?? []).map(({ to, message }) =>
        box('tree text', shortValue(message, 300), span('note', ` to ${to}`)),
      ),
    ],
    Sockets: noteRows('socket', 'close', 'disconnect', 'split', 'package'),
    Files: noteRows('file', 'loss'),
    Console: noteRows('stdout', 'stderr'),
  };
  const isEmpty = recorded !== undefined && (recorded.process ?? recorded.turn) === undefined;
  if (isEmpty) return [note('This step ran none of your code.')];
  const [first, ...rest] = Object.entries(sections).map(
    ([heading, rows]) =>
      rows.length > 0 &&
      section(
        heading,
        inBatches(rows, (row) => row),
      ),
  );
  return [first, code, ...rest];
}

function codeSection(recorded: RecordedStep | undefined, session: Session, source: SourcePanel | undefined): Child {
  const { lines = [] } = recorded?.process ?? recorded ?? {};
  const row = (line: RanLine): HTMLElement => {
    const { place, continues, resumes } = line;
    const earlier = continues !== undefined && stepLink(session, `${recorded?.process?.node}:${continues}`);
    const origin = earlier && span('note', resumes === true ? ' from ' : ' scheduled by ', earlier);
    return box('tree call text', source?.linkToLine(place), line.source, ' ', span('story', lineOutcome(line)), origin);
  };
  return lines.length > 0 && section('Code', inBatches(lines, row));
}

/** The user's side of a step in which Raft has applied commands. */
function machineSections({ commands, state }: MachineStep, code: Child, session: Session): readonly Child[] {
  const row = ({ index, name, input, outcome }: MachineStep['commands'][number]): HTMLElement =>
    box(
      'tree call',
      element('b', {}, name),
      span('note', ` at log index ${index}`),
      ...Object.entries({ input, ...outcome }).map(([part, value]) =>
        valueRow(session, outlineOf(value, `${part} ${index}`, session.expanded, part)),
      ),
    );
  const sections = [section('Commands', inBatches(commands, row)), code];
  if (state === undefined)
    return [...sections, note('The state was recorded only for the story and the last commands.')];
  const changed = state.changes.map(({ path }) => `machine.${path}`);
  return [
    ...sections,
    section('Changes of the machine', inBatches(state.changes, changeRow)),
    section('State of the machine', [valueTree(session, outlineOf(state.after, 'machine', session.expanded), changed)]),
  ];
}

function stepLink(session: Session, step: string): HTMLElement {
  return button(step, () => session.select(findStep(session.active.timeline, step)), { className: 'link' });
}

function sending(session: Session): Child {
  const {
    active: { timeline },
    event,
    data,
    nowUs,
  } = session;
  const cause = causeOf(timeline, event);
  const link = stepLink(session, cause);
  return (
    cause !== '' &&
    box('note', 'sent by step ', link, `, ${timeText(data, nowUs - timeline.sinceUs[event]!)} in flight`)
  );
}

function section(heading: string, rows: readonly HTMLElement[]): HTMLElement {
  return element(
    'section',
    { ariaLabel: heading },
    element('h3', {}, heading),
    ...(rows.length === 0 ? [note('None.')] : rows),
  );
}

function messageActions(whatIf: WhatIf): Child {
  const message = whatIf.selectedMessage;
  if (typeof message !== 'object') return message && note(message);
  const delay = element('input', { type: 'number', min: '1', value: '5', required: true, ariaLabel: 'Delay in ms' });
  const onsubmit = (event: Event): void => {
    event.preventDefault();
    whatIf.faultMessage(delay.valueAsNumber);
  };
  return element(
    'form',
    { className: 'actions', onsubmit },
    span('note', 'What if'),
    button('Drop it', () => whatIf.faultMessage()),
    element('button', {}, 'Delay it by'),
    delay,
    'ms',
  );
}

function changeRow({ path, before, after }: StateChange): HTMLElement {
  const side = (tag: 'del' | 'ins', value: unknown): HTMLElement =>
    value === undefined ? span('note', 'nothing') : element(tag, {}, shortValue(value, 300));
  return box('tree', span('key', `${path}: `), side('del', before), ' → ', side('ins', after));
}

function callRow({ name, args, stack }: ContextCall, session: Session, source: SourcePanel | undefined): HTMLElement {
  const words = args.filter((arg) => typeof arg !== 'object' || arg === null).map(String);
  const values = args.filter((arg) => typeof arg === 'object' && arg !== null);
  return box(
    'tree call',
    source?.linkTo(stack),
    element('b', {}, name),
    ` ${words.join(' ')}`,
    ...values.map((value, index) => valueRow(session, outlineOf(value, `${name} ${index}`, session.expanded))),
  );
}

function stateSection(session: Session, { held, turn }: Inspection<Outline>): HTMLElement {
  const { timeline } = session.active;
  const actors = new Set(
    timeline.series.filter(({ kind }) => kind === 'turn').map(({ lane, actor }) => `${timeline.lanes[lane]}/${actor}`),
  );
  const own = seriesOf(timeline, session.event).kind === 'lost' ? 'the sender' : 'this actor';
  const choice = element(
    'select',
    { ariaLabel: 'Actor' },
    new Option(own, ''),
    ...[...actors].sort().map((actor) => new Option(actor)),
  );
  choice.value = session.watched ?? '';
  choice.onchange = () => {
    session.watched = choice.value || undefined;
    session.select(session.event);
  };
  const isOwn = held?.step === addressOf(timeline, session.event);
  return element(
    'section',
    { ariaLabel: 'State' },
    element('h3', {}, 'State of', choice, held && `after ${held.step}`),
    held?.isLost === true && note('The node has since gone down and lost this state.'),
    held === undefined
      ? note('Choose an actor that has handled a message by this step.')
      : valueTree(session, held.state, isOwn ? turn?.changes.map(({ path }) => `state.${path}`) : []),
  );
}
