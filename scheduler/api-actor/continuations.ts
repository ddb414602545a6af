// The API actor attaches a continuation to each store request. It is plain data that says how to handle the response.

import type { RunRecord } from '../model/run/records.js';
import type { Caller, Submitter } from '../requests/responses.js';
import type { KnownSchedule, RequestOf, ScheduleChange, SchedulerAnswer } from '../requests/messages.js';
import type { Reading } from '../store/pages.js';
import type { Listed, PartialList } from './lists/partial-list.js';
import type { Moved } from './lists/moved.js';
import type { Quota } from '../model/namespaces/quota.js';
import type { KeyValue } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import type { TaskDefinition } from '../model/task.js';
import type { StoppedGenerations } from '../store/schedule.js';
import type { NodeId } from '../../runtime/actor/address.js';
import type { JournalCursor } from '../model/durable/protocol.js';
import type { Signal } from '../requests/durable.js';

export type RunContinuation = Caller & {
  readonly kind: 'show' | 'cancel' | 'cancelled';
  readonly executionId: string;
  readonly triesLeft: number;
  readonly force?: true;
  /** True if the transaction in flight asks a durable run to cancel itself. */
  readonly isRequested?: boolean;
};

export type SignalContinuation = Caller & {
  readonly kind: 'signal';
  readonly executionId: string;
  /** The id in the request. It differs from `executionId` if it names a reusable dedupe key. */
  readonly addressedTo: string;
  /** See `familyIdOf`. For a signal without a submission, it is known once a run was found. */
  readonly familyId?: string;
  /** The run to retry if the one that was found fails: that run itself, its topmost parent or its workflow. */
  readonly topId?: string;
  /** Set while `topId` is read for a child or step that has failed. It is `retried` once `topId` names a retry. */
  readonly readsTop?: 'first' | 'retried';
  readonly areKeysFull?: true;
  /** Set while the rejection of a late signal is being recorded. */
  readonly lateReason?: string;
  /** An ended run that has got a signal with this key. The signal is a duplicate, or is rejected if an open retry lacks it. */
  readonly duplicateOf?: string;
  /** Set if the run has continued as new. */
  readonly isContinued?: true;
  /** When the signal's key expires. Absent if the space for keys is full. */
  readonly keyUntilMs?: number;
  readonly signal: Signal;
  readonly triesLeft: number;
  /** Set if the signal came with a submission. */
  readonly submission?: CreateContinuation;
  /** Set once a worker is known to offer the run's function as durable. */
  readonly isOffered?: true;
  /** Set while the run is being marked as durable. */
  readonly isMarking?: true;
  /** Set while the submission is being detached from a run that has ended. */
  readonly isDetaching?: true;
  /** Set while a transaction without writes finds out whether the store is still full. */
  readonly isMeasuring?: true;
  /** Set if the signal is large and the store is full. Only these runs and their descendants may then get it. */
  readonly reserveHolders?: readonly string[];
};

/** Reads whether a worker offers `workType`, the durable function of the run that a signal is for. */
export type OffersContinuation = Caller & {
  readonly kind: 'offers';
  readonly executionId: string;
  readonly workType: string;
  readonly request: SignalContinuation | CreateContinuation;
};

/** The signals that one transaction adds to a run. */
export type SignalGroupContinuation = {
  readonly kind: 'signal-group';
  readonly executionId: string;
  readonly group: readonly SignalContinuation[];
};

/** With `waiting`, the transaction has only measured a store that seemed full. */
export type CopyContinuation = Caller & { readonly kind: 'copy-journal'; readonly waiting?: RequestOf<'copy-journal'> };

/** Pages through the signal keys of a failed run, and copies them to its retry. */
export type CopyKeysContinuation = Caller &
  Pick<RequestOf<'copy-journal'>, 'executionId' | 'retryId'> &
  NonNullable<RequestOf<'copy-journal'>['signalKeysOf']> & { readonly kind: 'copy-signal-keys' };

/** Reads the holder of the dedupe key that the retry of a durable run is about to take. */
export type RetryKeyContinuation = Submitter & {
  readonly kind: 'retry-key';
  readonly execution: RunRecord;
  readonly failedId: string;
  /** The first of the runs that the failed run has continued, or its own id. */
  readonly firstId: string;
  readonly holderId: string;
  readonly rivalId: string;
  /** See `signalledIdsOf`. */
  readonly signalledIds: readonly string[];
  /** The facts about the failed run that may refuse the retry. Absent if the caller has confirmed it. */
  readonly doubted?: { readonly createdMs: number };
};

export type JournalContinuation = Caller & {
  readonly kind: 'journal';
  readonly executionId: string;
  readonly cursor: JournalCursor;
};

export type InboxContinuation = Caller & {
  readonly kind: 'inbox';
  readonly executionId: string;
  readonly after: number;
  readonly upTo?: number;
};

/** The progress of a list request. */
export type ListingContinuation = Caller & {
  readonly kind: 'list';
  readonly partial: PartialList;
  /** The next page to read, or null after the last page. */
  readonly reading: Reading | null;
  /** The store revision of the last page of open runs that was read, or null before the first such page. */
  readonly placesRevision: number | null;
  /** Runs whose records moved to another store key during the scan. The API actor fetches them before the next page. */
  readonly moved: readonly Moved[];
  /** True if every entry on the last page was written after the scan started. The next read then fetches keys only. */
  readonly skipsNewerKeys: boolean;
  /**
   * Used when listing the runs of one task. Counts the waiting runs that the scan has read so far, across all tasks. At
   * `PASSED_MAX`, the scan switches to looking up the task's runs by id. The value is `reads-index` during that lookup,
   * and `has-index` afterwards.
   */
  readonly passed: number | 'reads-index' | 'has-index';
};

/** A finished list that waits for the detached inputs of the runs in `ids`. */
export type ListedInputsContinuation = Caller & {
  readonly kind: 'listed-inputs';
  readonly list: Listed;
  readonly ids: readonly string[];
};

/** `request` asks retention to make room in a full store, and `check` finds out whether there is room. */
export type SpaceContinuation = { readonly kind: 'space'; readonly step: 'request' | 'check' };

export type RefusalContinuation = { readonly kind: 'refusal'; readonly submission: CreateContinuation };

export type Change = RequestOf<'change-task'>;

export type PauseContinuation = Caller &
  (({ readonly kind: 'change-task' } & Change) | { readonly kind: 'paused-tasks' });

export type Named = { readonly namespace: string; readonly quota: Quota };

export type QuotaContinuation = Caller & { readonly kind: 'quota' } & (
    | ({ readonly step: 'set' } & Named)
    | { readonly step: 'read' }
    | { readonly step: 'count'; readonly page: readonly Named[]; readonly more: boolean }
  );

export type BackfillContinuation = Caller & {
  readonly kind: 'backfill-read' | 'backfill';
  readonly taskId: string;
  readonly afterMs: number;
  readonly endMs: number;
  readonly fresh?: boolean;
  readonly ticks: number;
  readonly generation: number;
};

export type SchedulesContinuation = Caller & {
  readonly kind: 'schedules';
  readonly query: RequestOf<'schedules'>;
  readonly reading: Reading;
  readonly found: readonly ListedSchedule[];
};

/** A schedule whose results have not been read yet. The other fields come from its record. */
export type ListedSchedule = {
  readonly known: KnownSchedule;
  readonly startMs: number;
  readonly createRevision: number;
};

export type ResultsContinuation = Caller & {
  readonly kind: 'schedule-results';
  readonly schedules: readonly ListedSchedule[];
  readonly next: string | undefined;
};

export type TicksContinuation = Caller & {
  readonly kind: 'ticks';
  readonly taskId: string;
  readonly limit: number;
  /**
   * True if the store cannot read in reverse order, as with the gossip coordinator, which reads a local copy. All of
   * the task's ticks are then read in one request.
   */
  readonly isWhole: boolean;
  /** The ticks from earlier pages, newest first. */
  readonly found: readonly KeyValue[];
};

export type ScheduleWrite = RegisterContinuation | ChangeContinuation | BackfillContinuation;

export type ReadBackContinuation = { readonly kind: 'read-back'; readonly written: ScheduleWrite };

export type RegisterContinuation = Submitter & {
  readonly kind: 'register';
  /** Set by the library, whose schedule must not replace one that runs anything else. */
  readonly keepsSchedule?: true;
  readonly task: TaskDefinition;
  /** The schedule's generation number in this write. It increases whenever the definition changes. */
  readonly generation: number;
  readonly triesLeft: number;
};

export type ChangeContinuation = Caller & {
  readonly kind: 'change-read' | 'change';
  readonly taskId: string;
  readonly change: ScheduleChange;
  readonly triesLeft: number;
  readonly stopped?: StoppedGenerations;
};

export type RunNowContinuation = Submitter & { readonly kind: 'run-read'; readonly taskId: string };

/** An unfinished run. `at` is the store key of its record, if the cluster has a dispatcher. */
export type WaitingRun = { readonly executionId: string; readonly at?: string };

export type Reply = Caller & { readonly message: SchedulerAnswer };

export type SweepContinuation = {
  readonly kind: 'unstarted-runs';
  /** The store request in flight: reading a page of open runs, reading `runs[0]`, or cancelling `runs[0]`. */
  readonly step: 'page' | 'read' | 'cancel';
  readonly generations: StoppedGenerations;
  readonly reading: Reading | null;
  readonly runs: readonly WaitingRun[];
  readonly checkedCount: number;
  readonly triesLeft: number;
  /** Null once it has been sent. */
  readonly reply: Reply | null;
};

/** Conditions and operations to add to the transaction that creates a run. */
export type FurtherWrites = Pick<Transaction, 'compare' | 'then'>;

/** A submission whose run is being written to the store. */
export type CreateContinuation = Submitter & {
  readonly kind: 'create';
  readonly execution: RunRecord;
  readonly triesLeft: number;
  readonly keepsSchedule?: true;
  readonly signal?: Signal;
  /** Set if the submission is a row of an outbox table. */
  readonly row?: OutboxEpoch;
  /**
   * Set while a run with an order key is in its line or being written. The key's queue must end before `fromMs`.
   * `isAlone` is false if other runs with the same key are written with it.
   */
  readonly inOrder?: { readonly fromMs: number; readonly isAlone: boolean; readonly further?: FurtherWrites };
  /** Set if the other submissions with the same debounce key wait for this write. */
  readonly isDebounced?: true;
  /** Set if the record of the run's dedupe key has been read, and holds the key no more. */
  readonly isKeyFree?: true;
  /** Set if the run that this submission duplicates has got a signal with the same key. */
  readonly hasSignalled?: true;
  /** Set for a retry, and for a schedule's task that is run once on request. It is added to the transaction. */
  readonly manual?: FurtherWrites;
  /** For a retry: the id that the other kind of retry of the same run has. Only one of the two may exist. */
  readonly rivalId?: string;
  /** Set if the namespace's quota had no room for the run. */
  readonly refusal?: string;
  /** Identifies the dispatcher that reserved a worker slot for this run. Null if no slot was reserved. */
  readonly slotFrom: { readonly node: NodeId; readonly token: number } | null;
};

export type DeclareContinuation = Caller & { readonly kind: 'declare' };

/** Plain data that is passed with a store request and says how to continue when the store responds. */
export type ApiContinuation =
  | DeclareContinuation
  | CreateContinuation
  | SignalContinuation
  | SignalGroupContinuation
  | OffersContinuation
  | CopyContinuation
  | CopyKeysContinuation
  | RetryKeyContinuation
  | JournalContinuation
  | InboxContinuation
  | KeyContinuation
  | DebounceContinuation
  | OutboxContinuation
  | RegisterContinuation
  | RunContinuation
  | ListingContinuation
  | ListedInputsContinuation
  | SpaceContinuation
  | RefusalContinuation
  | SchedulesContinuation
  | ResultsContinuation
  | TicksContinuation
  | ChangeContinuation
  | RunNowContinuation
  | AdmissionContinuation
  | QuotaContinuation
  | PauseContinuation
  | WorkersContinuation
  | BackfillContinuation
  | ReadBackContinuation
  | SweepContinuation
  | RetryContinuation;

/*
 * Enforces a namespace's quota of unfinished runs. The API actor counts those runs, then creates a batch of new ones.
 * Other nodes may add batches in between. To detect that, every batch increments the version of a per-namespace key.
 * The API actor assumes that all those other batches were full, and commits only if its own still fits. So nodes
 * conflict only near the quota, and finishing a run needs no extra write.
 */

export type AdmissionContinuation = { readonly kind: 'admission'; readonly namespace: string } & (
  | { readonly step: 'count' }
  /**
   * Admits the first `size` submissions in the queue. If `refusal` is set, new submissions are rejected, and only
   * duplicates of existing runs are accepted.
   */
  | { readonly step: 'admit'; readonly size: number; readonly refusal: string | null }
);

export type RetryContinuation = Submitter & { readonly kind: 'retry-read'; readonly query: RequestOf<'retry-run'> };

/*
 * Some dedupe keys can be reused: they expire, or last only while their run is open. Two runs with the same key need
 * different ids. Otherwise idempotency guards would drop the second run's side effects as duplicates. So the run id
 * comes from the submission, and a separate record maps the key to its current run.
 */

export type KeyContinuation = Caller & {
  readonly kind: 'dedupe';
  readonly submission: CreateContinuation;
  /** The id of the run that this submission duplicates. Absent while the dedupe key is being read. */
  readonly duplicateOf?: string;
  /**
   * With `dedupeWhileOpen`, the id of the key's current owner. The last operation in the store request checks whether
   * the owner is still open.
   */
  readonly holderId?: string;
};

/** A group of debounced submissions. `key` is the store key of the record that names the run with their key. */
export type DebounceContinuation = {
  readonly kind: 'debounce';
  readonly step: 'read' | 'replace';
  readonly key: string;
  readonly group: readonly CreateContinuation[];
  /** The run that held the key at the last read. */
  readonly holderId?: string;
  readonly lookupsLeft: number;
};

export type WorkersContinuation = Caller & { readonly kind: 'workers' };

export type OutboxEpoch = { readonly outbox: string; readonly epoch: number };

export type OutboxContinuation = Caller & { readonly kind: 'outbox' } & (
    | { readonly step: 'list' }
    | { readonly step: 'forget' }
    | { readonly step: 'mark'; readonly submission: CreateContinuation; readonly hasRun: boolean }
  );
