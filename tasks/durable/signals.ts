import type { Signal } from '../../scheduler/requests/index.js';
import { TaskRejected } from '../errors.js';
import { storedInput } from '../input.js';
import { sendSubmission, type SubmittingClient } from '../requests.js';
import { requireKnown } from '../task-options.js';

/** The options of a signal. */
export interface SignalOptions {
  /**
   * A deduplication key, such as the id of a webhook event: any non-empty string of up to 1 KiB. The run ignores further
   * signals with this key. Once it has ended, it does so until `dedupeKeyDays` after the signal.
   */
  readonly key?: string;
}

/** A signal for `Task.submitWithSignal`. */
export interface InitialSignal extends SignalOptions {
  readonly name: string;
  readonly payload?: unknown;
}

/** Validates a signal and encodes its payload. Throws `TaskRejected`. */
export function signalOf(client: SubmittingClient, given: InitialSignal): Signal {
  requireKnown(given, { name: true, payload: true, key: true }, 'signal');
  const { name, payload, key } = given;
  if (typeof name !== 'string') throw new TaskRejected(`signal: the name must be a string, got ${typeof name}`);
  if (key === '') throw new TaskRejected('signal: the key is empty; give a key, or omit the option');
  if (key !== undefined && typeof key !== 'string')
    throw new TaskRejected(`signal: the key must be a string, got ${typeof key}`);
  return { id: client.nextSubmissionId(), name, ...storedInput(payload, 'payload'), ...(key !== undefined && { key }) };
}

export async function sendSignal(
  client: () => SubmittingClient,
  executionId: string,
  [name, payload, options = {}]: readonly [name: string, payload?: unknown, options?: SignalOptions | undefined],
): Promise<void> {
  requireKnown(options, { key: true });
  const signal = signalOf(client(), { ...options, name, payload });
  await sendSubmission(client, executionId, { type: 'signal', executionId, signal });
}
