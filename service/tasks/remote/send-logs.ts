import { clearTimeout, setTimeout } from '../../../runtime/node/real-time.js';
import { WORKER_PATH } from '../../control/wire.js';
import type { LogChunk } from '../../run-logs/lines.js';
import { MemberRequest, type Failure, type Target } from './member-request.js';

const TIMEOUT_MS = 5_000;

/** Sends lines to a member. Resolves with the failure, if there is one. */
export function sendLogs(
  member: Pick<Target, 'transport' | 'cluster' | 'address'>,
  chunks: readonly LogChunk[],
): Promise<Failure | undefined> {
  const target = { ...member, path: `${WORKER_PATH}/logs`, contentType: 'application/json' };
  return new Promise((resolve) => {
    const timer = setTimeout(() => request.fail(`did not respond within ${TIMEOUT_MS} ms`), TIMEOUT_MS).unref();
    const request = new MemberRequest(target, JSON.stringify({ chunks }), {
      message: () => undefined,
      end(failure) {
        clearTimeout(timer);
        resolve(failure);
      },
    });
  });
}
