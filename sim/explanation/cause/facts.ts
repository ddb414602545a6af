// Events of the failing run that are easy to overlook. Each sentence says what happened, not that it caused the failure.
import type { Access } from '../../access/access.js';
import { sharedNames } from '../../access/conflicts.js';
import { hasCommitted } from './faults.js';
import type { Order } from './order.js';
import { durationText, type Table } from './table.js';
import { isRetried } from './waits.js';

const ERRORS_MAX = 2;
/** These follow from an earlier error, or are part of a driver's routine. */
const ROUTINE_ERRORS: readonly string[] = ['25P02', 'NOSCRIPT'];

/** The last errors that were not retried successfully, and that the passing run does not have. */
export function describeErrors(order: Order, passing: Order | undefined, table: Table): readonly string[] {
  const codeOf = (access: Access | undefined): string | undefined => access?.reply?.errorCode;
  return order.log.accesses
    .filter((access) => codeOf(access) !== undefined && !ROUTINE_ERRORS.includes(codeOf(access)!))
    .filter((access) => codeOf(passing?.find(access)) !== codeOf(access) && !isRetried(order, access))
    .slice(-ERRORS_MAX)
    .map((access) => `${table.mention(access)} failed with ${access.reply!.text}`);
}

/** A key that expired while the work that set it was still running, and that other work then used. */
export function describeExpiry(order: Order, table: Table): readonly string[] {
  for (const access of order.log.accesses) {
    const { expiry, started, work, reply, database } = access;
    if (!expiry || !started || reply?.isEmpty !== false || !table.has(work)) continue;
    const expiredUs = started.atUs + expiry.afterMs * 1000;
    const uses = order.log.accesses.filter(
      (one) =>
        one.database === database &&
        one.started &&
        one.started.order > started.order &&
        one.touches.some(({ name }) => name === expiry.key),
    );
    const isChange = (one: Access): boolean =>
      one.reply?.isEmpty === false && one.touches.some(({ mode }) => mode === 'write');
    const next = uses.find((one) => one.started!.atUs >= expiredUs || isChange(one));
    const endUs = order.accessesOf(work).at(-1)!.reply?.sent.atUs ?? Infinity;
    if (next === undefined || next.started!.atUs < expiredUs || next.started!.atUs > endUs) continue;
    return [
      `The key ${expiry.key} expired ${durationText(expiry.afterMs * 1000)} after ${table.mention(access)}, while ${table.nameOf(work)} was still running and before ${table.mention(next)}.`,
    ];
  }
  return [];
}

/** The last notification that found no listener, although the passing run has one for it. */
export function describeUnheard(order: Order, passing: Order | undefined, table: Table): readonly string[] {
  const usual = new Set(passing && unheard(passing).map(({ notify }) => notify.id));
  const { notify, listeners = [] } = unheard(order).findLast((one) => !usual.has(one.notify.id)) ?? {};
  if (notify === undefined) return [];
  const sentOrder = order.commitOf(notify)!.started!.order;
  const before = listeners.findLast(({ started }) => started!.order < sentOrder);
  const after = listeners.find((listener) => listeners.indexOf(listener) > listeners.indexOf(before!));
  const channel = sharedNames(onChannels(notify, 'write'), listeners[0]!).join(', ');
  const head = `Nobody heard the notification on ${channel} from ${table.mention(notify)}`;
  const reasons = [
    before && `the connection of ${table.mention(before)} had ended`,
    after
      ? `${table.mention(after)} came ${durationText(after.started!.atUs - notify.started!.atUs)} later`
      : 'no session listened again',
  ];
  return [`${head}: ${reasons.filter(Boolean).join(', and ')}.`];
}

function onChannels({ database, touches }: Access, mode: 'read' | 'write'): Pick<Access, 'database' | 'touches'> {
  return { database, touches: touches.filter((touch) => touch.kind === 'channel' && touch.mode === mode) };
}

function unheard(order: Order): readonly { notify: Access; listeners: readonly Access[] }[] {
  const { accesses, sessions } = order.log;
  const listening = accesses.filter((access) => access.started && onChannels(access, 'read').touches.length > 0);
  return accesses.flatMap((notify) => {
    const sent = order.commitOf(notify)?.reply?.sent;
    if (sent === undefined || !hasCommitted(notify) || notify.transaction?.last === notify.id) return [];
    const listeners = listening.filter((listener) => sharedNames(onChannels(notify, 'write'), listener).length > 0);
    const isHeard = listeners.some(
      ({ started, session }) =>
        started!.order < sent.order &&
        (sessions.find(({ id }) => id === session)?.ended?.order ?? Infinity) > sent.order,
    );
    return listeners.length === 0 || isHeard ? [] : { notify, listeners };
  });
}
