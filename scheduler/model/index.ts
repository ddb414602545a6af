export { NEWEST_VERSION, OLDEST_VERSION } from './cluster-versions.js';
export { hasStarted, reportsNoResponse, wasGivenBack } from './run/attempt-effect.js';
export {
  CANCELLED_BY_REQUEST,
  hasLooseEnds,
  hasKeptEffects,
  KEPT_EFFECTS,
  keptEffectsNote,
  looseEndsOf,
  uncoveredEffectsNote,
  remainingEffectsNote,
  unreachedEffectsNote,
  unreadSignalsNote,
  isRememberedKey,
  isTerminal,
  reasonOf,
} from './run/run.js';
export { awaitsRetry } from './run/hand-over.js';
export {
  declaredId,
  isDeclared,
  isUndoId,
  dedupedRunId,
  notificationTaskId,
  rootRunIdOf,
  stepRunId,
  stepTaskId,
  submittedRunId,
  taskIdOf,
  tickMsOf,
  undoId,
  tickRunId,
} from './run/ids.js';
export {
  announcementType,
  decode,
  decodeCursor,
  EXECUTION_STATES,
  openBreakersType,
  tickType,
  type RunRecord,
  type Progress,
  type TickOutcome,
  type RunState,
  runRecordType,
} from './run/records.js';
export { traceIn, type TraceHeaders } from './run/trace.js';
export { COMMAND_LIMITS, VARIABLE_NAME, type CommandOptions } from './executors/command-options.js';
export {
  BALANCINGS,
  countsAsDone,
  GRPC_STATUSES,
  HASH_KEY_LENGTH,
  HTTP_METHODS,
  isGrpcTarget,
  readServiceUrl,
  SCRIPT_LIMITS,
  TARGET_FORM,
  type Balanced,
  type GrpcCall,
  type HttpRequest,
} from './executors/executor-fields.js';
export {
  afterGrace,
  finishingMs,
  OVERDUE_GRACE_MS,
  stillRunning,
  workInputType,
  type AttemptFailure,
  type AttemptResult,
  type RunFailure,
  type WorkInput,
} from './executors/work.js';
export { fieldValues, fileNameOf, fileNames, validateFields, type FieldGroup, type FieldSpec } from './field-spec.js';
export {
  ALIASES,
  bothNamesError,
  DEFAULT_ELEMENTS_AT_ONCE,
  DEFAULT_LEASE_MS,
  DEFAULT_PRIORITY,
  DEFAULT_WORKFLOW_TIMEOUT_MS,
  FIELDS,
  MISFIRE_POLICIES,
  OVERLAP_POLICIES,
  STEP_CONDITIONS,
} from './fields.js';
export { ID, ID_FORM, isSubmissionKey, isTaskId, KEY_FORM, LEVELS, LIMITS, ROLLOUT_LIMITS } from './limits.js';
export {
  FULL_ID_FORM,
  inNamespace,
  isFullTaskId,
  isIn,
  isNamespace,
  NAMESPACE,
  NAMESPACE_FORM,
  namespaceOf,
  qualified,
  validateSharedKey,
  validateTaskNamespaces,
} from './namespaces/names.js';
export { QUOTA_RANGES, quotaType, type Quota } from './namespaces/quota.js';
export { backoffMs, type RetryAdvice } from './retry/backoff.js';
export { FAILURE_CLASS, PERMANENT_FAILURE, validateClasses, validateDistinctClasses } from './retry/failure-classes.js';
export { DEFAULT_STABLE, rollBackRuleOf, type RollBackRule } from './rollout.js';
export {
  ANY_ROUTE,
  durableType,
  fits,
  functionType,
  scriptType,
  whyIneligible,
  workTypeOf,
  type Offer,
} from './routing/offer.js';
export { ownerOf, ringOf } from './routing/ring.js';
export { isRouted } from './routing/route-class.js';
export { DEFAULT_QUEUE, LABEL, LABEL_FORM, ROUTE_FIELDS, ROUTE_LIMITS } from './routing/route.js';
export { ownLimitsOf, withLimit, type StartLimit } from './start-limit.js';
export {
  cronSchedule,
  validateZoneName,
  DEFAULT_RETRY,
  DEFAULT_SIMULATE,
  heartbeatOf,
  REPEATED_TIMES,
  SKIPPED_TIMES,
  type Executor,
  type Notification,
  NOTIFICATION_RETRY,
  type Rollout,
  type Step,
  idleReasonOf,
  taskDefinitionType,
  type TaskDefinition,
  type Version,
  type WorkExecutor,
  runIdOfSubmission,
  hasReusableKey,
} from './task.js';
export { firstRunIdOf, isChildRunId, stepRetryId, waitOf, isLaterScope } from './durable/durable-run.js';
export { droppedSignals } from './durable/protocol.js';
export { storedKey, USER_KEY_BYTES, validateUserKey } from './user-key.js';
export {
  expandedRun,
  expandedValue,
  formOf,
  functionCall,
  opaqueValue,
  ownTypesOf,
  parsedText,
  withExpandedInput,
  withInput,
  type Measure,
} from './values/opaque.js';
export {
  ABSENT_INPUT,
  findNotKept,
  requireKept,
  hasBytes,
  jsonLength,
  storedValue,
  typesAt,
  whyNotKept,
  type StoredValue,
  type TypedResult,
  type ValueTypes,
} from './values/value-types.js';
export { namedWorkOf, workNameOf, type NamedWork } from './work-names.js';
export { RUNNER_ACTOR, runnerAnswers, WORKER_ACTOR, type RunnerAnswer, type RunnerRequest } from './worker-messages.js';
export { ONE_OPERATOR, type Comparison, type Condition } from './workflow/condition.js';
export { fannedOut, fannedStepOf, workflowOf, type FanOut } from './workflow/fan-out.js';
export {
  notStarted,
  openRunsOf,
  type Branch,
  type Shard,
  type StepEnd,
  type StepRun,
  type StepState,
} from './workflow/steps.js';
export { allSteps, graphIdOf, hasUndo, stepsIn } from './workflow/sub-workflows.js';
export { branchesOf, definitionsBelow, mapBranches } from './workflow/tree.js';
export {
  handlerOptionsType,
  hasOptionsOf,
  missingOptions,
  missingOrder,
  notAHandler,
  OF_KEY,
  OF_OTHER_WORK,
  optionsOf,
  validateLimitCount,
  WORKFLOW_SUFFIX,
  type Amendment,
  type HandlerOptions,
} from './handler-options.js';
export { PLACEHOLDER, placeholdersIn, withPlaceholders } from './workflow/sub-workflows.js';
