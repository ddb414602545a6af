// The simulator's own sessions on a Redis server.
import { Buffer } from 'node:buffer';
import { encodeCommand, parseReply } from '../../../database/engines/redis-client.js';
import type { DatabaseParams } from '../../../database/params.js';
import type { Calls } from '../change-log.js';

/** `data` runs the commands. The server sends the names of written keys to `events`, and all commands to `monitor`. */
type Session = 'data' | 'events' | 'monitor';

export function* logIn({ settings: { requirepass } }: DatabaseParams): Calls {
  if (!requirepass) return;
  for (const session of ['data', 'events', 'monitor'] as const)
    yield* command(['AUTH', Buffer.from(requirepass).toString('latin1')], session);
}

/** The log does no I/O itself. `yield* command(…)` passes a command to the caller, and resumes with the reply. */
export function* command<T = unknown>(words: readonly string[], session: Session = 'data'): Calls<T> {
  const bytes = encodeCommand(words, 'latin1');
  return (yield { session, bytes, parse: (received) => parseReply(received, 0, 'latin1') }) as T;
}
