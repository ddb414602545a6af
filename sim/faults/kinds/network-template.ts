import type { Random } from '../../../runtime/ports.js';
import { t } from '../../../runtime/schema/schema.js';
import type { LinkEffect, LinkRule } from '../../network/link-rule.js';
import { drawDurationMs, drawLinks, pickOne } from '../draws.js';
import type { DrawContext, DrawnFault, FaultEntry, FaultParams } from '../fault-entry.js';
import type { FaultTarget } from '../plan.js';
import { forLinks, share, wholeNumber } from './template.js';

export const OF_TYPE = Object.freeze({
  type: t.optional({ ...t.string, describes: 'the affected message type' }),
});
/** Restricts a fault to one message type, or to the first few messages on each link. */
const ONLY = Object.freeze({
  ...OF_TYPE,
  mostPerLink: t.optional(wholeNumber('the maximum number of affected messages per link, at least 1', 1, 1e9)),
});
/** Together with `type`, selects a single message on each link. */
export const OCCURRENCE = Object.freeze({
  occurrence: t.optional(
    wholeNumber('only the nth message of a type on each link, counted from 1 over the whole run', 1, 1e9),
  ),
});

/** Defines a link fault that is active from its start to its end. */
export function linkFault(
  name: string,
  describes: string,
  parameters: FaultEntry['parameters'],
  effectOf: (params: FaultParams) => LinkEffect,
): Omit<FaultEntry, 'draw'> {
  return {
    ...forLinks,
    name,
    describes,
    parameters,
    begin(control, { links }, params, planned) {
      const rule = { name: planned, effect: effectOf(params), ...onlyOf(params) };
      for (const { from, to } of links) control.addLinkRule({ ...rule, from, to });
    },
    end(control, _target, _params, planned) {
      control.removeLinkRules(planned);
    },
  };
}

/**
 * Defines a fault that hits a fraction of the messages, optionally restricted by type or to the first few on each link.
 */
export function shareFault(
  name: string,
  describes: string,
  parameters: FaultEntry['parameters'],
  effectOf: (params: FaultParams) => LinkEffect,
): Omit<FaultEntry, 'draw'> {
  return linkFault(name, describes, { ppm: share, ...parameters, ...ONLY }, effectOf);
}

function onlyOf({ type, occurrence, mostPerLink }: FaultParams): Pick<LinkRule, 'type' | 'occurrence' | 'mostPerLink'> {
  return {
    ...(typeof type === 'string' ? { type } : {}),
    ...(typeof occurrence === 'number' ? { occurrence } : {}),
    ...(typeof mostPerLink === 'number' ? { mostPerLink } : {}),
  };
}

/** Sometimes limits the fault to one or a few messages per link. */
export function drawMost(random: Random): FaultParams {
  const most = pickOne(random, [0, 0, 0, 1, 5]);
  return most === 0 ? {} : { mostPerLink: most };
}

/**
 * Sometimes limits the fault to one of the scenario's message types, so that, for example, votes arrive but append
 * replies do not.
 */
export function drawType(random: Random, { messageTypes = [] }: DrawContext): FaultParams {
  if (messageTypes.length === 0 || random.between(0, 2) > 0) return {};
  return { type: pickOne(random, messageTypes) };
}

export function onLinks(
  random: Random,
  context: DrawContext,
  target: FaultTarget | undefined,
  params: FaultParams,
): DrawnFault | undefined {
  const forMs = drawDurationMs(random, context);
  return target === undefined ? undefined : { target, forMs, params };
}

/** Targets all links, the links of one node, or the links across a partition. */
export function onDrawnLinks(random: Random, context: DrawContext, params: FaultParams): DrawnFault | undefined {
  return onLinks(random, context, drawLinks(random, context), params);
}
