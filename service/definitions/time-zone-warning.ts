import type { TaskDefinition } from '../../scheduler/index.js';

/** The three-letter names that are real zones in the IANA database. */
const IANA_NAMES = /^(UTC|UCT|GMT|CET|EET|MET|WET|EST|MST|HST|PRC|ROC|ROK)$/i;

/**
 * Returns a warning if a schedule's time zone is an ambiguous abbreviation: Node reads BST as Bangladesh, for example.
 * This is only a warning in files, because an error would keep a node with such a file from starting.
 */
export function timeZoneWarning({ schedule }: Pick<TaskDefinition, 'schedule'>): string | undefined {
  if (schedule.kind !== 'cron') return undefined;
  const { timeZone } = schedule;
  if (!/^[a-z]{3}$/i.test(timeZone) || IANA_NAMES.test(timeZone)) return undefined;
  try {
    const taken = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
    return `the time zone ${timeZone} is interpreted as ${taken}; use the IANA name of the zone that you mean`;
  } catch {
    // The calendar rejects names that Node does not know.
    return undefined;
  }
}
