import { isNodeId } from '../../runtime/actor/address.js';
import { LABEL, LABEL_FORM } from '../model/routing/route.js';
import { SESSION_LIMITS } from '../remote-client/limits.js';
import { workerRequests, type WorkerRequest, type WorkerSettings } from '../remote-client/protocol.js';

const NAME = new RegExp(`^[\\w.-]{1,${SESSION_LIMITS.nameLength}}$`);
const SESSION = /^@[\w.-]{1,63}$/;

export function validateRequest(request: WorkerRequest): string | undefined {
  const malformed = workerRequests.check(request);
  if (malformed !== undefined) return malformed;
  const { leaseMsMin, leaseMsMax, nameLength, batchItems, slots } = SESSION_LIMITS;
  if (request.type === 'open') {
    if (!NAME.test(request.name))
      return `name is ${quoted(request.name)}; use 1 to ${nameLength} letters, digits, ".", "_" and "-"`;
    return outside('leaseMs', request.leaseMs ?? leaseMsMin, leaseMsMin, leaseMsMax) ?? validateSettings(request);
  }
  if (!SESSION.test(request.session))
    return `session is ${quoted(request.session)}; use the id from the response to "open"`;
  if (request.type === 'resume') {
    // Attempts whose results are not stored yet no longer occupy a slot.
    return outside('the number of attempts', request.attempts.length, 0, 4 * slots) ?? validateSettings(request);
  }
  if (!isNodeId(request.member))
    return `member is ${quoted(request.member)}; use the member from the response to "open" or "resume"`;
  if (request.type === 'call') return outside('the number of calls', request.calls.length, 0, batchItems);
  if (request.type !== 'report') return undefined;
  return (
    outside('the number of results', request.results.length, 0, batchItems) ??
    outside('the number of progress values', request.progress?.length ?? 0, 0, batchItems)
  );
}

function validateSettings({ slots, offer }: WorkerSettings): string | undefined {
  const { labels = [], queues = [], types = [] } = offer;
  const label = labels.find((one) => !LABEL.test(one));
  if (label !== undefined) return `offer.labels has ${quoted(label)}; a label is ${LABEL_FORM}`;
  const { offerLength } = SESSION_LIMITS;
  const length = [labels, queues, types].flat().reduce((sum, text) => sum + text.length + 1, 0);
  return (
    outside('slots', slots, 0, SESSION_LIMITS.slots) ?? outside('the total length of the offer', length, 0, offerLength)
  );
}

function outside(name: string, value: number, min: number, max: number): string | undefined {
  return value < min || value > max ? `${name} is ${value}; it must be from ${min} to ${max}` : undefined;
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 80));
}
