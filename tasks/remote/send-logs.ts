import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import { WORKER_PATH } from '../../service/control/wire.js';
import type { LogChunk } from '../../service/run-logs/lines.js';
import { MemberRequest, type Failure, type Target } from './member-request.js';

const TIMEOUT_MS = 5_000;

type Member = Pick<Target, 'transport' | 'cluster' | 'address'>;

/**
 * Sends a worker's log lines to a member, in smaller parts if a proxy requires that. Resolves with the failure, if
 * there is one.
 */
export async function sendLogs(member: Member, chunks: readonly LogChunk[]): Promise<Failure | undefined> {
  const failure = await post(member, chunks);
  if (failure?.isTooLarge !== true) return failure;
  const parts = chunks.length > 1 ? chunks : chunks.flatMap(halvesOf);
  // A single line cannot be split, so it counts as refused.
  if (parts.length === 1) return { ...failure, refusal: 'invalid' };
  const half = Math.floor(parts.length / 2);
  const firstFailure = await sendLogs(member, parts.slice(0, half));
  // Refused lines are dropped, and the rest is still sent. After any other failure, the caller sends everything again.
  if (firstFailure !== undefined && firstFailure.refusal === undefined) return firstFailure;
  return (await sendLogs(member, parts.slice(half))) ?? firstFailure;
}

function halvesOf(chunk: LogChunk): readonly LogChunk[] {
  const { lines, firstLine } = chunk;
  const half = Math.floor(lines.length / 2);
  if (half === 0) return [chunk];
  return [
    { ...chunk, lines: lines.slice(0, half) },
    { ...chunk, firstLine: firstLine + half, lines: lines.slice(half) },
  ];
}

function post(member: Member, chunks: readonly LogChunk[]): Promise<Failure | undefined> {
  const target = { ...member, path: `${WORKER_PATH}/logs`, contentType: 'application/json' };
  return new Promise((resolve) => {
    let isStored = false;
    const timer = setTimeout(() => request.fail(`did not respond within ${TIMEOUT_MS} ms`), TIMEOUT_MS).unref();
    const request = new MemberRequest(target, JSON.stringify({ chunks }), {
      message(message) {
        // A member confirms the lines with `{}`.
        isStored = Object.keys(message).length === 0;
        return isStored;
      },
      end(failure) {
        clearTimeout(timer);
        resolve(isStored ? undefined : (failure ?? { error: 'the response is empty', mayHaveHappened: true }));
      },
    });
  });
}
