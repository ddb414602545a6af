import { DEFAULT_ETCD_PREFIX } from '../../../protocols/etcd/index.js';
import { LEASE_STORE_ACTOR } from '../../../protocols/lease/index.js';
import { RAFT_ACTOR, type RaftState } from '../../../protocols/raft/index.js';
import { imageOfStore, plainEqual, type Store } from '../../../protocols/store/index.js';
import { observationReader } from '../../../runtime/actor/observation.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import type { SchedulerRequest, TaskDefinition } from '../../../scheduler/index.js';
import {
  isRememberedKey,
  runIdOfSubmission,
  expandedValue,
  storedValue,
  whyNotKept,
  type RunRecord,
} from '../../../scheduler/model/index.js';
import { decodePlaced, detachedBytesOf, runIn, isPlace, KEYS, lastPartOf } from '../../../scheduler/store/index.js';
import type { EndOfRun, Monitor, Properties, Setup } from '../../../sim/index.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { watching, firstViolation } from '../../watching.js';
import { ofEachOperation, ofEachResponse } from '../clients/operation-log.js';
import { optionsOf } from '../drawn-options.js';
import { clockErrorMs } from '../run-log.js';
import type { WorkObservation } from '../workloads/instrumented.js';
import { DEBOUNCED_TASK, LATE_TASK } from './payloads.js';

const readWork = observationReader<WorkObservation>();

function inputOf({ executor }: Pick<TaskDefinition, 'executor'>): Plain {
  return executor.kind === 'function' ? executor.input : null;
}

function wasSubmitted({ workload }: Setup, runId: string, input: Plain): boolean {
  return workload.some(({ message }) => {
    const request = message['request'] as SchedulerRequest | undefined;
    if (request?.type !== 'submit') return false;
    const { task, submissionId } = request;
    const isOfRun =
      task.id === DEBOUNCED_TASK ? runId.startsWith(task.id) : runIdOfSubmission(task, submissionId) === runId;
    return isOfRun && plainEqual(inputOf(task), input);
  });
}

function attemptsGetTheirInput(setup: Setup): Monitor {
  return {
    watches: ['work-started'],
    observe(record) {
      const { executionId, executor } = readWork(record, 'work-started')!.input;
      const input =
        executor.kind === 'function' ? expandedValue(storedValue(executor.input, executor.inputTypes)).value : null;
      return wasSubmitted(setup, executionId, input) ? undefined : `${executionId} started with another input`;
    },
  };
}

const clientsSeeWholeValues = ofEachOperation(({ answers }, { setup }) => {
  const runs = answers.flatMap((answer): readonly RunRecord[] => {
    if (answer.type === 'shown') return answer.execution === null ? [] : [answer.execution];
    // A list reads the inputs last, and says so if an open run has lost its input by then.
    return answer.type === 'listed'
      ? [...answer.open.filter(({ task }) => !whyNotKept(inputOf(task))), ...answer.done]
      : [];
  });
  return firstViolation(runs, (run) => {
    const isWhole = isRememberedKey(run) || wasSubmitted(setup, run.executionId, inputOf(run.task));
    return isWhole && run.resultTypes === undefined ? undefined : `returned ${run.executionId} with other values`;
  });
});

/** A resent submission is recognised for `retentionLeastMs`, however full the store is. */
const resentSubmissionsRunOnce = ofEachResponse('submit', (operation, { setup, operations, runs }) => {
  const {
    request,
    answers: [answer],
    answeredMs,
  } = operation;
  if (request.task.id === DEBOUNCED_TASK || (answer?.type === 'accepted' && answer.isDuplicate)) return undefined;
  const first = operations.find(
    (other) =>
      other.answeredMs < operation.askedMs &&
      other.answers[0]?.type === 'accepted' &&
      other.answers[0].submissionId === request.submissionId,
  );
  const isRecent =
    first !== undefined && answeredMs + clockErrorMs(runs) < first.askedMs + optionsOf(setup).retentionLeastMs;
  return isRecent ? `was ${answer?.type} as new, although it had been accepted before` : undefined;
});

const storeWithoutOpenWorkAcceptsWork = ofEachResponse('submit', ({ request, answers: [answer] }) =>
  request.task.id === LATE_TASK && answer?.type === 'rejected' ? `was rejected: ${answer.reason}` : undefined,
);

/** Builds a property of every replica of the store at the end of the simulation. */
function ofEachStore(check: (store: Store, capacityBytes: number) => string | undefined): (setup: Setup) => Monitor {
  const storeOf = ({ state }: EndOfRun, node: string): Store | undefined =>
    (state(node, LEASE_STORE_ACTOR) as { readonly store?: Store } | undefined)?.store ??
    ((state(node, RAFT_ACTOR) as RaftState | undefined)?.replica.machine as Store | undefined);
  return ({ nodes }) => ({
    end: (end) =>
      firstViolation(end.nodes, (node) => {
        const store = storeOf(end, node);
        const violation = store && check(store, (nodes[0]!.params as { readonly capacityBytes: number }).capacityBytes);
        return violation && `${node}: ${violation}`;
      }),
  });
}

/** Measures the entries and the history themselves, and so does not rely on the store's own count. */
const storeShrinksAgain = ofEachStore((store, capacityBytes) => {
  const { entries, history, past } = imageOfStore(store);
  const all = [...entries, ...[...history.flatMap(({ events }) => events), ...past].map(({ entry }) => entry)];
  const bytes = all.reduce((sum, { value }) => sum + estimatedBytes(value), 0);
  return bytes > capacityBytes ? `the store holds ${bytes} bytes, and its capacity is ${capacityBytes}` : undefined;
});

const inputsBelongToRuns = ofEachStore((store) => {
  const entries = imageOfStore(store).entries.map((entry) => ({
    ...entry,
    key: entry.key.replace(`${DEFAULT_ETCD_PREFIX}store/`, ''),
  }));
  const inputs = entries.flatMap(({ key }) => (key.startsWith(KEYS.inputs) ? lastPartOf(key) : []));
  const owners = entries
    .flatMap((entry) => (isPlace(entry.key) ? decodePlaced(entry)?.value.execution : runIn(entry)?.value) ?? [])
    .flatMap((run) => (detachedBytesOf(run) > 0 ? run.executionId : []));
  const odd = [...inputs, ...owners].find((id) => inputs.includes(id) !== owners.includes(id));
  return odd && `${odd} has an input without a run, or a run without its input`;
});

export const CAPACITY_PROPERTIES: Required<Properties> = Object.freeze({
  always: {
    'attempts-get-their-input': attemptsGetTheirInput,
    'clients-see-whole-values': clientsSeeWholeValues,
    'resent-submissions-run-once': resentSubmissionsRunOnce,
    'inputs-belong-to-runs': inputsBelongToRuns,
  },
  eventually: {
    'store-without-open-work-accepts-work': storeWithoutOpenWorkAcceptsWork,
    'store-shrinks-again': storeShrinksAgain,
  },
  sometimes: {
    'submission-refused': () => watching(['task-rejected'], () => true),
    'run-replaced-by-receipt': () => watching(['execution-changed'], ({ notBeforeMs }) => notBeforeMs === 0),
  },
});
