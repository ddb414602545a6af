import { shortValue } from '../../../../sim/explanation/format/short-value.js';
import type { FaultPlan, PlannedFault } from '../../../../sim/faults/plan.js';
import { describeTarget } from '../../../../sim/trace/trace-lines.js';
import { replaceFault } from '../../replay/plan-edits.js';
import { box, button, element, note, span, type Child } from '../elements.js';
import { NEEDS_SERVER } from '../recorded-simulator.js';
import type { Session } from '../session.js';
import type { WhatIf } from '../what-if.js';
import { timeText } from '../format.js';

/**
 * Shows the active run's fault plan as editable forms. The simulator validates the input, and its error message names
 * the invalid field.
 */
export function faultList(session: Session, whatIf: WhatIf): readonly Child[] {
  const plan = session.active.plan!;
  const forms = plan.faults.map((fault) => faultForm(session, whatIf, plan, fault));
  if (!whatIf.canRun) return [note(NEEDS_SERVER), element('fieldset', { disabled: true }, ...forms)];
  const text = element('textarea', {
    value: JSON.stringify(plan, null, 2),
    rows: 14,
    spellcheck: false,
    ariaLabel: 'Plan',
  });
  return [
    note(
      `Each change reruns the same seed. Faults must start before ${timeText(session.data, whatIf.simulation.timing.faultUs)}, when healing starts.`,
    ),
    ...forms,
    element(
      'details',
      { className: 'card' },
      element('summary', {}, 'Edit the plan as JSON to add faults or change targets'),
      text,
      button('Run this plan', () => runEntered(whatIf, () => JSON.parse(text.value) as FaultPlan)),
    ),
  ];
}

function runEntered(whatIf: WhatIf, read: () => FaultPlan): void {
  try {
    void whatIf.run(read());
  } catch (error) {
    whatIf.cancel(`Invalid JSON: ${(error as Error).message}`);
  }
}

function faultForm(session: Session, whatIf: WhatIf, plan: FaultPlan, fault: PlannedFault): HTMLElement {
  const { forMs, ...lasting } = fault;
  const { name, at } = fault;
  const start = numberField('ms' in at ? at.ms : at.occurrence, { required: true });
  const length = numberField(forMs, { placeholder: 'no end' });
  const params = Object.entries(fault.params).map(([key, value]) => {
    const isText = typeof value === 'string';
    return { key, isText, input: element('input', { value: isText ? value : JSON.stringify(value) }) };
  });
  const entered = (): PlannedFault => ({
    ...lasting,
    at: 'ms' in at ? { ms: start.valueAsNumber } : { ...at, occurrence: start.valueAsNumber },
    ...(length.value === '' ? {} : { forMs: length.valueAsNumber }),
    params: Object.fromEntries(
      params.map(({ key, isText, input }) => [key, isText ? input.value : JSON.parse(input.value)]),
    ),
  });
  const onsubmit = (event: Event): void => {
    event.preventDefault();
    runEntered(whatIf, () => replaceFault(plan, name, entered()));
  };
  const wasInjected = session.active.timeline.faults.some((started) => started.name === name);
  return element(
    'form',
    { className: 'card', ariaLabel: name, ariaCurrent: String(name === session.fault), onsubmit },
    box(
      '',
      element('b', {}, name),
      ` ${fault.fault} on ${describeTarget(fault)} `,
      !('ms' in at) && shortValue(at),
      !wasInjected && span('note', ' (not injected)'),
    ),
    box(
      'fields',
      element('label', {}, 'ms' in at ? 'at (ms)' : 'at occurrence', start),
      element('label', {}, 'for (ms)', length),
      ...params.map(({ key, input }) => element('label', {}, key, input)),
      box(
        'group',
        element('button', { ariaLabel: `Apply ${name}` }, 'Apply'),
        button('Remove', () => whatIf.run(replaceFault(plan, name)), { ariaLabel: `Remove ${name}` }),
      ),
    ),
  );
}

function numberField(value: number | undefined, more: Partial<HTMLInputElement>): HTMLInputElement {
  return element('input', { type: 'number', min: '0', step: 'any', value: String(value ?? ''), ...more });
}
