import { History, Trash2 } from 'lucide-preact';
import type { VNode } from 'preact';
import type { z } from 'zod';
import type { TaskDefinition } from '../../../../scheduler/index.js';
import type { scheduleResponse } from '../../../../service/http/api/response-schemas.js';
import { path, post, useApi, type ApiQuery } from '../api/client.js';
import { Action, type Outcome } from '../components/action.js';
import { Card, Facts } from '../components/layout.js';
import { PauseAction } from '../components/run-actions.js';
import { formatTime, formatTimeIn, labelOf, plural } from '../format.js';
import { runHref } from '../location.js';
import { lastResultOf, lastSuccessOf, nextTickOf, whenOf } from './schedules.js';

type Schedule = Omit<z.infer<typeof scheduleResponse>, 'definition'> & { readonly definition: TaskDefinition };
type Props = { readonly schedule: Schedule };

/** Fails with status 404 if the task has no schedule. */
export function useSchedule(task: string): ApiQuery<Schedule> {
  return useApi(path`schedules/${task}`, { count: 5 }, { everyMs: (schedule) => (schedule ? 3_000 : 30_000) });
}

export function ScheduleCard({ schedule }: Props): VNode {
  const { timeZone, upcomingMs, ticks, backfill } = schedule;
  const past = ticks?.map(({ nominalMs, outcome, executionId, state }) => (
    <li>
      {executionId === '' ? (
        formatTimeIn(nominalMs, timeZone)
      ) : (
        <a href={runHref(executionId)}>{formatTimeIn(nominalMs, timeZone)}</a>
      )}{' '}
      <span class="muted">{labelOf(state ?? outcome)}</span>
    </li>
  ));
  return (
    <Card title="Schedule" aside={<Actions schedule={schedule} />}>
      <Facts
        facts={{
          When: whenOf(schedule),
          Next: nextTickOf(schedule),
          'Last result': lastResultOf(schedule),
          'Last success': lastSuccessOf(schedule),
          Backfill: backfill && `${formatTime(backfill.throughMs)} to ${formatTime(backfill.endMs)}`,
          [`Recent ticks (${timeZone})`]:
            past === undefined ? 'The cluster did not respond.' : past.length > 0 && <ul>{past}</ul>,
          [`Upcoming ticks (${timeZone})`]: upcomingMs.length > 0 && (
            <ul>
              {upcomingMs.map((atMs) => (
                <li>{formatTimeIn(atMs, timeZone)}</li>
              ))}
            </ul>
          ),
        }}
      />
    </Card>
  );
}

function Actions({ schedule: { task, isPaused } }: Props): VNode {
  const backfill = async (form: FormData): Promise<Outcome> => {
    const [fromMs, toMs] = ['from', 'to'].map((field) => Date.parse(String(form.get(field))));
    const query = { fromMs, toMs, ...(form.has('fresh') && { fresh: 'true' }) };
    const { ticks } = await post<{ ticks: number }>(path`schedules/${task}/backfill`, query);
    return { message: `Backfilling ${plural(ticks, 'tick')} of ${task}.` };
  };
  const remove = async (): Promise<Outcome> => {
    await post(path`schedules/${task}/remove`);
    return { message: `Removed the schedule ${task}.` };
  };
  return (
    <div class="buttons">
      <PauseAction kind="schedule" name={task} isPaused={isPaused} />
      <Action label="Backfill" icon={History} dialog={`Backfill ${task}`} perform={backfill}>
        <p>This runs every tick in a past range, even if it has run before. The times are in your time zone.</p>
        <label class="field">
          From <input type="datetime-local" name="from" required />
        </label>
        <label class="field">
          To <input type="datetime-local" name="to" required />
        </label>
        <label>
          <input type="checkbox" name="fresh" /> Also repeat the ticks that have already run
        </label>
      </Action>
      <Action label="Remove" icon={Trash2} isDangerous dialog={`Remove the schedule ${task}?`} perform={remove}>
        <p>Its runs that have not started are cancelled. To bring it back, submit its definition again.</p>
      </Action>
    </div>
  );
}
