import { Ban } from 'lucide-preact';
import type { ComponentChildren, VNode } from 'preact';
import type { RunRecord } from '../../../../scheduler/model/index.js';
import type { NotKept } from '../../../../service/client/run-facts.js';
import { currentData, path, post } from '../api/client.js';
import { isOpen, useRun, type ShownRun } from '../api/queries.js';
import { Action, type Outcome } from '../components/action.js';
import { Card, Code, Empty, Facts, Json, Loaded, Page } from '../components/layout.js';
import { CANCEL_WARNING, RunAction } from '../components/run-actions.js';
import { RunId } from '../components/run-id.js';
import { Badge } from '../components/state.js';
import { Absolute, Elapsed } from '../components/time.js';
import { formatDuration, withoutColours } from '../format.js';
import { href, runHref, taskHref, useLocation } from '../location.js';
import { DurableSteps, SignalAction } from './durable.js';
import { Logs } from './logs.js';
import { RetriedNotice, RetryActions } from './retry.js';
import { WhyFailed, WhyWaiting } from './run-status.js';
import { stepTreeOf, trailTo } from './step-tree.js';
import { attemptSpans, stepSpans, Timeline } from './timeline.js';
import { WorkflowCard } from './workflow-card.js';

type Props = { readonly run: ShownRun };

export function RunView({ id }: { readonly id: string }): VNode {
  const query = useRun(id);
  const run = query.data;
  const [task = ''] = id.split(/[=@~]/, 1);
  const [workflowId = '', ...steps] = id.split('+');
  const crumbs = [
    ['Runs', href('runs')],
    [task, taskHref(task)],
    ...(steps.length === 0 ? [] : [['Workflow run', runHref(workflowId)] as const]),
  ] as const;
  return (
    <Page
      title={[task, ...steps].join(' › ')}
      crumbs={crumbs}
      badge={run && <Badge state={currentData(query)?.state ?? 'unknown'} />}
      subtitle={<code class="run-id">{id}</code>}
      actions={run && <Actions run={run} isStep={steps.length > 0} />}
    >
      <Loaded query={query}>{(loaded) => <Details run={loaded} />}</Loaded>
    </Page>
  );
}

function Details({ run }: Props): VNode {
  const nodes = stepTreeOf(run);
  const trail = trailTo(nodes, useLocation().query['step']);
  const isWorkflow = nodes.length > 0;
  return (
    <>
      <WhyWaiting run={run} />
      <RetriedNotice run={run} />
      <WhyFailed run={run} />
      <section class="card" aria-label="Summary">
        <Facts facts={factsOf(run, isWorkflow)} />
      </section>
      {isWorkflow && <WorkflowCard nodes={nodes} trail={trail} />}
      {run.task.durable ? (
        <DurableSteps run={run} />
      ) : (
        run.createdMs > 0 && <Timeline run={run} spans={isWorkflow ? stepSpans(nodes) : attemptSpans(run)} />
      )}
      <Logs run={run} />
      <div class="columns">
        {!isWorkflow && <Input run={run} />}
        {(!isWorkflow || run.result !== null) && <Result run={run} />}
      </div>
      <details class="card">
        <summary>Definition</summary>
        <Json value={run.task} />
      </details>
    </>
  );
}

function factsOf(run: RunRecord, isWorkflow: boolean): Record<string, ComponentChildren> {
  const { task, state, createdMs, finishedMs, nominalMs, attempt, claim, history, steps = [] } = run;
  // A durable run has a new claim each time it resumes, so its duration counts from its creation.
  const startedMs = task.durable
    ? createdMs
    : (history[0]?.startedMs ?? claim?.claimedMs ?? steps.find((step) => step.startedMs > 0)?.startedMs);
  const retriedId = run.resumes?.executionId ?? run.retryOf;
  const attributes = Object.entries(task.attributes ?? {}).map(([name, value]) => (
    <a
      class="chip"
      href={href('runs', { attributes: `${name}=${value}`.replaceAll(',', ',,') })}
    >{`${name}=${value}`}</a>
  ));
  return {
    'Scheduled for': nominalMs > 0 && <Absolute atMs={nominalMs} />,
    Created: createdMs > 0 && <Absolute atMs={createdMs} />,
    Ended: !isOpen(state) && finishedMs > 0 && <Absolute atMs={finishedMs} />,
    'Time from first start':
      startedMs !== undefined &&
      (isOpen(state) ? <Elapsed atMs={startedMs} /> : formatDuration(finishedMs - startedMs)),
    Steps: isWorkflow && `${steps.filter((step) => step.state === 'SUCCEEDED').length} of ${steps.length} succeeded`,
    Attempts: !isWorkflow && !task.durable && `${attempt} of ${task.retry.maxAttempts}`,
    Worker: claim?.worker ?? history.at(-1)?.worker,
    Parent: run.parent && <RunId id={run.parent.executionId} />,
    'Retry of': retriedId && <RunId id={retriedId} />,
    Key: task.dedupeKey,
    Limit: task.limit?.key,
    Attributes: attributes.length > 0 && attributes,
  };
}

function Input({ run: { task, element } }: Props): VNode {
  const { executor } = task;
  if (executor.kind === 'shell' || executor.kind === 'script') {
    return (
      <Card title={executor.kind === 'shell' ? 'Command' : 'Script'}>
        <Code text={executor.kind === 'shell' ? executor.command : executor.source} />
      </Card>
    );
  }
  if (executor.kind !== 'function') {
    return (
      <Card title="Request">
        <Json value={executor} />
      </Card>
    );
  }
  const input = executor.input ?? element ?? null;
  return (
    <Card title="Input" aside={<code class="muted">{executor.name}()</code>}>
      {input === null ? <Empty>No input.</Empty> : <Json value={input} />}
    </Card>
  );
}

function Result({ run }: Props): VNode {
  const { task, state, result, progress } = run;
  const { resultNotKept } = run as NotKept;
  if (resultNotKept !== undefined) {
    return (
      <Card title="Result">
        <Empty>The result was not kept: {resultNotKept}.</Empty>
      </Card>
    );
  }
  const { exitCode, output } = (result ?? {}) as { readonly exitCode?: number; readonly output?: unknown };
  if (['shell', 'script'].includes(task.executor.kind) && typeof output === 'string') {
    return (
      <Card title="Result" aside={<span class="muted">Exit code {exitCode}</span>}>
        {output === '' ? <Empty>No output.</Empty> : <Code text={withoutColours(output)} />}
      </Card>
    );
  }
  if (result === null && progress !== undefined) {
    return (
      <Card title={`Progress of attempt ${progress.attempt}`}>
        <Json value={progress.value} />
      </Card>
    );
  }
  return (
    <Card title="Result">
      {result === null ? <Empty>No result{isOpen(state) && ' yet'}.</Empty> : <Json value={result} />}
    </Card>
  );
}

function Actions({ run, isStep }: Props & { readonly isStep: boolean }): VNode {
  const { executionId, task, state } = run;
  const cancel = async (form: FormData): Promise<Outcome> => {
    const query = form.has('force') ? { force: 'true' } : {};
    const { isRequested } = await post<{ isRequested?: boolean }>(path`tasks/${executionId}/cancel`, query);
    const link = <RunId id={executionId} />;
    return { message: isRequested ? <>Asked {link} to stop and compensate.</> : <>Cancelled {link}.</> };
  };
  return (
    <>
      {!isStep && <RetryActions run={run} />}
      {task.durable && isOpen(state) && <SignalAction run={run} />}
      {!isStep && <RunAction label="Run again" id={executionId} task={task} repeats />}
      {isOpen(state) && (
        <Action label="Cancel run" icon={Ban} isDangerous dialog={`Cancel ${executionId}?`} perform={cancel}>
          <p>{CANCEL_WARNING}</p>
          {task.durable && (
            <label>
              <input type="checkbox" name="force" /> End it immediately, without compensation
            </label>
          )}
        </Action>
      )}
    </>
  );
}
