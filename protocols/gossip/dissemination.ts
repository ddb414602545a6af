/** An update that is waiting to be broadcast. */
interface Piece<T> {
  readonly subject: string;
  readonly piece: T;
  /** False once the update has been superseded or dropped. Such an update stays in its queue but is never sent. */
  isCurrent: boolean;
}

/** A FIFO queue. Items before `head` have been taken. */
interface Round<T> {
  pieces: Piece<T>[];
  head: number;
}

/**
 * The broadcast queue (SWIM section 4.1). Each update is sent a limited number of times, least-sent first. Only the
 * newest update for each subject is kept. `rounds[n]` holds the updates that have been sent n times.
 */
export interface Dissemination<T> {
  readonly rounds: Round<T>[];
  readonly current: Map<string, Piece<T>>;
}

export function newDissemination<T>(): Dissemination<T> {
  return { rounds: [], current: new Map() };
}

export function countUpdates(queue: Dissemination<unknown>): number {
  return queue.current.size;
}

/** Queues an update, replacing any older update for the same subject. */
export function queueUpdate<T>(queue: Dissemination<T>, subject: string, piece: T): void {
  dropUpdate(queue, subject);
  const queued = { subject, piece, isCurrent: true };
  queue.current.set(subject, queued);
  place(queue, queued, 0);
}

export function dropUpdate(queue: Dissemination<unknown>, subject: string): void {
  const piece = queue.current.get(subject);
  if (piece === undefined) return;
  piece.isCurrent = false;
  queue.current.delete(subject);
}

/** Takes up to `max` updates for one message. An update is dropped after it has been taken `limit` times. */
export function takeUpdates<T>(queue: Dissemination<T>, max: number, limit: number): T[] {
  const taken: T[] = [];
  const moved: { readonly piece: Piece<T>; readonly round: number }[] = [];
  for (let index = 0; index < queue.rounds.length && taken.length < max; index++) {
    const round = queue.rounds[index] as Round<T>;
    while (taken.length < max && round.head < round.pieces.length) {
      const piece = round.pieces[round.head++] as Piece<T>;
      if (!piece.isCurrent) continue;
      taken.push(piece.piece);
      if (index + 1 < limit) moved.push({ piece, round: index + 1 });
      else dropUpdate(queue, piece.subject);
    }
    trim(round, queue.current.size);
  }
  // Requeue the updates only after all have been chosen, so that one message never contains the same update twice.
  for (const { piece, round } of moved) place(queue, piece, round);
  return taken;
}

function place<T>(queue: Dissemination<T>, piece: Piece<T>, index: number): void {
  while (queue.rounds.length <= index) queue.rounds.push({ pieces: [], head: 0 });
  const round = queue.rounds[index] as Round<T>;
  trim(round, queue.current.size);
  round.pieces.push(piece);
}

const TRIM_MIN = 64;

/**
 * Compacts a queue by removing taken and superseded items, so that its length stays within about twice the number of
 * live updates.
 */
function trim<T>(round: Round<T>, updateCount: number): void {
  if (round.head === round.pieces.length) {
    if (round.head > 0) round.pieces = [];
    round.head = 0;
  } else if (round.pieces.length > TRIM_MIN + 2 * updateCount) {
    round.pieces = round.pieces.slice(round.head).filter(({ isCurrent }) => isCurrent);
    round.head = 0;
  } else if (round.head > TRIM_MIN && round.head * 2 > round.pieces.length) {
    round.pieces = round.pieces.slice(round.head);
    round.head = 0;
  }
}
