import { leaveUserCode, ownerOfRunningCode, thrownDetail, thrownText } from './user-code.js';
import type { Log } from '../log/log.js';

export interface StrayErrorRules {
  readonly log: Log;
  /** Called for an error in Orrery's own code, after which the node's state cannot be trusted. */
  exitNow(): void;
}

/**
 * Keeps the process alive when user code throws an uncaught error or calls `process.exit`. The responsible attempt
 * fails. If that attempt has already ended, the error is only logged. An error in Orrery's own code still ends the
 * process.
 */
export function surviveUserErrors({ log, exitNow }: StrayErrorRules): void {
  const take = (thrown: unknown): void => {
    const owner = ownerOfRunningCode();
    // Handle the failure outside the user code's async context, because the handling is Orrery's own code.
    leaveUserCode(() => {
      const error = thrownDetail(thrown);
      if (owner === undefined && !(thrown instanceof ExitRefused)) {
        log('error', 'internal-error', { error });
        return exitNow();
      }
      const endsAttempt = owner?.failed(thrownText(thrown)) ?? false;
      log(endsAttempt ? 'warn' : 'error', 'user-code-failed', { of: owner?.name ?? 'a listener', endsAttempt, error });
    });
  };
  process.on('uncaughtException', take);
  process.on('unhandledRejection', take);
  refuseExitOfUserCode();
}

/** Disables `process.exit`. Orrery keeps a reference to the original, so any call here comes from user code. */
function refuseExitOfUserCode(): void {
  process.exit = (code) => {
    throw new ExitRefused(`process.exit(${code ?? ''}) would end the whole node; throw an error or return instead`);
  };
}

class ExitRefused extends Error {}
