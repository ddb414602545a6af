import { readStore, type Settled } from '../../protocols/recipes/client/client.js';
import { ticksPrefix } from '../store/keys.js';
import { decode, tickType } from '../store/records.js';
import { answer, answerFailure, type Asked } from './answers.js';
import { LAST_TICKS_MAX, type ApiContext, type ApiState } from './messages.js';

export type TicksPurpose = Asked & {
  readonly kind: 'ticks';
  readonly taskId: string;
  readonly limit: number;
  /** The store cannot read backwards: it is a member's own copy, and all ticks of the task are read at once. */
  readonly isWhole: boolean;
};

/** Tells what has come of the last ticks of a schedule. */
export function listTicks(
  context: ApiContext,
  state: ApiState,
  { taskId, limit }: Pick<TicksPurpose, 'taskId' | 'limit'>,
): void {
  const wishes = { taskId, limit: Math.max(1, Math.min(limit, LAST_TICKS_MAX)) };
  read(context, state, { kind: 'ticks', ...wishes, isWhole: false, replyTo: context.replyTo() });
}

function read(context: ApiContext, state: ApiState, purpose: TicksPurpose): void {
  const { taskId, limit, isWhole } = purpose;
  const extent = isWhole ? { limit: 0 } : ({ limit, sort: { by: 'key', order: 'descending' } } as const);
  readStore(context, state.store, [{ kind: 'range', prefix: ticksPrefix(taskId), ...extent }], purpose);
}

export function ticksSettled(context: ApiContext, state: ApiState, purpose: TicksPurpose, settled: Settled): void {
  const { limit, isWhole } = purpose;
  if (settled.kind === 'failed') {
    if (settled.error === 'invalid' && !isWhole) return read(context, state, { ...purpose, isWhole: true });
    return answerFailure(context, purpose, settled.error, settled.mayHaveHappened);
  }
  const [result] = settled.results;
  const found = result?.kind === 'range' ? result.found : [];
  const ticks = (isWhole ? found.slice(-limit).reverse() : found)
    .flatMap((entry) => decode(tickType, entry)?.value ?? [])
    .map(({ nominalMs, outcome, executionId }) => ({ nominalMs, outcome, executionId }));
  answer(context, purpose, { type: 'ticks', ticks });
}
