import { readStore, type Completed } from '../../../protocols/recipes/client/client.js';
import type { RunRecord } from '../../model/run/records.js';
import { expandedRun } from '../../model/values/opaque.js';
import { respond, type Caller } from '../../requests/responses.js';
import { attachInput, detachedBytesOf, inputIn, readInput } from '../../store/inputs.js';
import { foundIn } from '../../store/operations.js';
import type { ListedInputsContinuation } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';
import type { Listed } from './partial-list.js';

/** The inputs of one read fit in a message, and there are fewer of them than a request may have operations. */
const READ_BYTES = 1024 * 1024;

/** Reads the detached inputs of the listed runs, a few at a time, and then sends the list. */
export function respondWithInputs(context: ApiContext, state: ApiState, { replyTo }: Caller, list: Listed): void {
  const ids: string[] = [];
  let bytes = 0;
  for (const run of [...list.open, ...list.done]) {
    if (detachedBytesOf(run) > 0 && bytes < READ_BYTES) ids.push(run.executionId);
    bytes += detachedBytesOf(run);
  }
  if (ids.length > 0)
    readStore(context, state.store, ids.map(readInput), { kind: 'listed-inputs', list, ids, replyTo });
  else respond(context, { replyTo }, { ...list, open: list.open.map(expandedRun), done: list.done.map(expandedRun) });
}

export function inputsSettled(
  context: ApiContext,
  state: ApiState,
  settled: Completed<ListedInputsContinuation>,
): void {
  const { list, ids } = settled.continuation;
  const inputs = new Map(ids.map((id, index) => [id, inputIn(foundIn(settled.results[index]!))]));
  const attached = (run: RunRecord): RunRecord =>
    inputs.has(run.executionId) ? attachInput(run, inputs.get(run.executionId)) : run;
  // Retention has removed a finished run whose input is gone.
  const done = list.done.filter(({ executionId }) => !inputs.has(executionId) || inputs.get(executionId) !== undefined);
  respondWithInputs(context, state, settled.continuation, {
    ...list,
    open: list.open.map(attached),
    done: done.map(attached),
  });
}
