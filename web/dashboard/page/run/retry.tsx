import { RotateCcw, SkipBack, Undo2 } from 'lucide-preact';
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { RETRY_ACTION_LABELS, type RetryPreview } from '../../../../service/client/retry-preview.js';
import { currentData, path, post, useApi, type ApiQuery } from '../api/client.js';
import type { ShownRun } from '../api/queries.js';
import { Action, useRefusal, type Outcome } from '../components/action.js';
import { Loaded, Notice } from '../components/layout.js';
import { REPEAT_WARNING, type Accepted } from '../components/run-actions.js';
import { Reason, RunId } from '../components/run-id.js';
import { plural } from '../format.js';
import { runHref, type Query } from '../location.js';

/** A preview reads the run's whole journal, so it waits for a pause in typing. */
const TYPING_MS = 300;

const NEW_KEY_WARNING = 'The run gets a new idempotency key. A payment would be made twice.';

/** How a refusal names each option. */
const MENTIONS = { keepOthers: /`keepOthers`/, repeat: /\brepeat\b/, fresh: /`fresh`/ };
type Option = keyof typeof MENTIONS;

/** What a retry continues: a plain run, the steps of a durable run or a workflow, or a failed compensation. */
const KINDS = {
  plain: {
    options: ['keepOthers', 'fresh'],
    effect: 'This runs the task again with the same idempotency key.',
    kept: 'Run it again with the same key.',
  },
  steps: {
    options: ['keepOthers', 'repeat', 'fresh'],
    effect: undefined,
    kept: 'Steps that were not compensated, and are not in repeat, still stand. They keep their results or keys.',
  },
  compensation: {
    options: ['keepOthers'],
    effect: 'This finishes the compensation with the same idempotency keys. To do the work again, retry the new run.',
    kept: 'Compensate with the same keys.',
  },
} as const;

type Props = { readonly run: ShownRun };

export function RetriedNotice({ run: { retriedBy } }: Props): VNode | null {
  if (retriedBy === undefined) return null;
  return (
    <Notice tone="info" title="Already retried">
      <p>
        It was retried by <RunId id={retriedBy} />.
      </p>
    </Notice>
  );
}

export function RetryActions({ run }: Props): VNode | null {
  const { executionId, task, state, undo, resumes, parent, retriedBy } = run;
  if (retriedBy !== undefined || (state !== 'FAILED' && state !== 'CANCELLED')) return null;
  const retry = async (query: Query): Promise<Outcome> => {
    const accepted = await post<Accepted>(path`tasks/${executionId}/retry`, query);
    location.assign(runHref(accepted.executionId));
    const link = <RunId id={executionId} />;
    if (accepted.isDuplicate) return { message: <>{link} had already been retried as this run.</> };
    return { message: <>Retried {link} as this run.</> };
  };
  const action = (kind: keyof typeof KINDS, label: string, dialog: string): VNode => (
    <Action
      key={kind}
      {...{ label, dialog }}
      icon={kind === 'compensation' ? Undo2 : RotateCcw}
      perform={(form) => retry(queryOf(form))}
    >
      <RetryPlan runId={executionId} kind={kind} />
    </Action>
  );
  if (undo === undefined ? resumes !== undefined : undo.state === 'UNDO_FAILED')
    return action('compensation', 'Resume compensation', `Resume the compensation of ${executionId}?`);
  if (parent !== undefined) return null;
  const isWorkflow = task.executor.kind === 'workflow';
  if (!isWorkflow && task.durable !== true) return action('plain', 'Retry', `Retry ${executionId}?`);
  return (
    <>
      {isWorkflow
        ? action('steps', 'Retry failed steps', `Retry ${executionId} from its failed steps?`)
        : action('steps', 'Retry from failed step', `Retry ${executionId} from its failed step?`)}
      <Action
        label="Retry from the start"
        icon={SkipBack}
        isDangerous
        dialog={`Retry ${executionId} from the start?`}
        perform={() => retry({ fresh: 'true' })}
      >
        <RepeatWarning text={REPEAT_WARNING} />
      </Action>
    </>
  );
}

function RepeatWarning({ text }: { readonly text: string }): VNode {
  return (
    <Notice tone="warning" title="Effects repeat">
      <p>{text}</p>
    </Notice>
  );
}

/** The form does not have the fields that are disabled or not offered. */
function queryOf(form: FormData): Query {
  const flag = (name: Option): string | undefined => (form.has(name) ? 'true' : undefined);
  return { keepOthers: flag('keepOthers'), repeat: repeatOf(String(form.get('repeat') ?? '')), fresh: flag('fresh') };
}

/** Turns lines into the JSON array that the API takes. */
function repeatOf(lines: string): string | undefined {
  const names = lines.split('\n').flatMap((line) => line.trim() || []);
  return names.length === 0 ? undefined : JSON.stringify(names);
}

function useAfterTyping(typed: string | undefined): string | undefined {
  const [settled, setSettled] = useState(typed);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(typed), TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  return settled;
}

function usePreview(runId: string, query: Query, enabled = true): ApiQuery<RetryPreview> {
  return useApi<RetryPreview>(path`tasks/${runId}/retry-preview`, query, {
    enabled,
    everyMs: (preview) => preview === undefined && 3_000,
  });
}

/** Says what the retry does, or why it would be refused, and offers the options that the refusal names. */
function RetryPlan({ runId, kind }: { readonly runId: string; readonly kind: keyof typeof KINDS }): VNode {
  const [keepOthers, setKeepOthers] = useState(false);
  const [fresh, setFresh] = useState(false);
  const [typed, setTyped] = useState<string>();
  const repeat = useAfterTyping(typed);
  const [showsAll, setShowsAll] = useState(false);
  // `keepOthers` overrides every doubt, including one that a change of `repeat` adds. So the doubts stay in view.
  const doubted = usePreview(runId, { repeat });
  const confirmed = usePreview(runId, { repeat, keepOthers: 'true' }, keepOthers);
  const chosen = keepOthers ? confirmed : doubted;
  const isAccepted = typed === repeat && currentData(doubted) !== undefined && currentData(chosen)?.refusal === null;
  useRefusal(!fresh && !isAccepted);
  const [doubt, refusal] = [doubted.data?.refusal, chosen.data?.refusal];
  const { options, effect, kept } = KINDS[kind];
  // An option stays after it has answered its refusal.
  const offered = useRef(new Set<Option>()).current;
  for (const name of options) if (showsAll || MENTIONS[name].test(`${doubt} ${refusal}`)) offered.add(name);
  return (
    <>
      {fresh && <RepeatWarning text={kind === 'plain' ? NEW_KEY_WARNING : REPEAT_WARNING} />}
      {!fresh && keepOthers && doubt && doubt !== refusal && (
        <Notice tone="warning" title={refusal === null ? 'You are overriding this refusal' : 'Without keepOthers'}>
          <p>
            <Reason text={doubt} />
          </p>
        </Notice>
      )}
      {!fresh && <Loaded query={chosen}>{(preview) => <Preview preview={preview} effect={effect} />}</Loaded>}
      {offered.has('keepOthers') && (
        <label key="keepOthers">
          <input
            type="checkbox"
            name="keepOthers"
            disabled={fresh}
            onChange={(event) => setKeepOthers(event.currentTarget.checked)}
          />{' '}
          <code>keepOthers</code>: I have checked the effects. {kept}
        </label>
      )}
      {offered.has('repeat') && (
        <label key="repeat" class="field">
          <span>
            <code>repeat</code>: these steps count as undone, and happen again with new keys. Write one name on each
            line.
          </span>
          <textarea
            name="repeat"
            rows={3}
            spellcheck={false}
            disabled={fresh}
            onInput={(event) => setTyped(repeatOf(event.currentTarget.value))}
          />
        </label>
      )}
      {offered.has('fresh') && (
        <label key="fresh">
          <input type="checkbox" name="fresh" onChange={(event) => setFresh(event.currentTarget.checked)} />{' '}
          <code>fresh</code>: Start from the top, and repeat every effect with new keys.
        </label>
      )}
      {offered.size < options.length && (
        <button type="button" onClick={() => setShowsAll(true)}>
          More options
        </button>
      )}
    </>
  );
}

type PreviewProps = { readonly preview: RetryPreview; readonly effect: string | undefined };

function Preview({ preview: { refusal, steps, omitted }, effect }: PreviewProps): VNode {
  if (refusal !== null) {
    return (
      <Notice tone="danger" title="This retry would be refused">
        <p>
          <Reason text={refusal} />
        </p>
      </Notice>
    );
  }
  if (effect !== undefined) return <p>{effect}</p>;
  return (
    <div>
      {steps.length === 0 && <p>No step was recorded, so the run starts from the top.</p>}
      <dl class="retry-steps" tabIndex={0}>
        {steps.map((step) => (
          <div>
            <dt>{step.path.join(' > ')}</dt>
            <dd class={step.action === 'keep' ? 'muted' : ''}>{RETRY_ACTION_LABELS[step.action]}</dd>
          </div>
        ))}
      </dl>
      {omitted > 0 && <p class="muted">{plural(omitted, 'step')} not shown. Kept steps are left out first.</p>}
    </div>
  );
}
