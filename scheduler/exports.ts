// Entry point of `orrery/scheduler`. The exports that do not come from `index.js` are deprecated and kept only for
// compatibility. Code in this repository imports them from the modules that define them.
export * from './index.js';
export { /** @deprecated */ type ApiContinuation as ApiPurpose } from './api-actor/continuations.js';
export {
  /** @deprecated */ apiMessages,
  /** @deprecated */ type ApiContext,
  /** @deprecated */ type ApiMessage,
  /** @deprecated */ type ApiState,
} from './api-actor/state.js';
export { /** @deprecated */ LIST_LIMIT } from './requests/messages.js';
export { /** @deprecated */ DURATION_FORM } from '../runtime/parsing/duration.js';
export { /** @deprecated */ readJson, /** @deprecated */ type JsonRead } from './task-files/json.js';
export { /** @deprecated */ observed } from './observations.js';
export {
  /** @deprecated */ claimKey,
  /** @deprecated */ clockKey,
  /** @deprecated */ doneKey,
  /** @deprecated */ KEYS,
  /** @deprecated */ lastPartOf,
  /** @deprecated */ openKey,
  /** @deprecated */ scheduleKey,
  /** @deprecated */ tickKey,
  /** @deprecated */ ticksPrefix,
} from './store/keys.js';
