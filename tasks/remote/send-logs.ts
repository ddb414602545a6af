import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import { WORKER_PATH } from '../../service/control/wire.js';
import type { LogChunk } from '../../service/run-logs/lines.js';
import { MemberRequest, type Failure, type Target } from './member-request.js';

const TIMEOUT_MS = 5_000;

type Member = Pick<Target, 'transport' | 'cluster' | 'address'>;

/** Sends lines to a member, in smaller parts if a proxy requires that. Resolves with the failure, if there is one. */
export async function sendLogs(member: Member, chunks: readonly LogChunk[]): Promise<Failure | undefined> {
  const failure = await post(member, chunks);
  if (failure?.isTooLarge !== true) return failure;
  const parts = chunks.length > 1 ? chunks : halvesOf(chunks[0]!);
  if (parts.length === 1) return { ...failure, refusal: 'invalid' };
  const first = await sendLogs(member, parts.slice(0, parts.length >> 1));
  if (first !== undefined && first.refusal === undefined) return first;
  return (await sendLogs(member, parts.slice(parts.length >> 1))) ?? first;
}

function halvesOf(chunk: LogChunk): readonly LogChunk[] {
  const { lines, firstLine } = chunk;
  const half = lines.length >> 1;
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
      message: (message) => (isStored = Object.keys(message).length === 0),
      end(failure) {
        clearTimeout(timer);
        resolve(isStored ? undefined : (failure ?? { error: 'the response is empty', mayHaveHappened: true }));
      },
    });
  });
}
