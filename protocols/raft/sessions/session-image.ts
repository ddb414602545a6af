import type { Plain } from '../../../runtime/schema/data.js';
import type { Session, SessionTable } from './sessions.js';

/** Sessions in a snapshot. The order is kept, because the eviction order is part of the replicated state. */
export type SessionsImage = {
  readonly open: readonly SessionImage[];
  readonly ended: readonly (readonly [id: number, highest: number])[];
};

type SessionImage = {
  readonly id: number;
  readonly idleEntries: number;
  readonly lastIndex: number;
  readonly acknowledged: number;
  readonly highest: number;
  readonly answers: readonly AnswerImage[];
};

type AnswerImage =
  | readonly [number: number, index: number, result: Plain]
  | readonly [number: number, index: number, result: Plain, unsendable: string];

export function imageOfSessions({ open, ended }: SessionTable): SessionsImage {
  return { open: [...open].map(([id, session]) => imageOfSession(id, session)), ended: [...ended] };
}

function imageOfSession(id: number, { answers, ...session }: Session): SessionImage {
  return {
    id,
    ...session,
    answers: [...answers].map(([number, { index, result, unsendable }]) =>
      unsendable === undefined ? [number, index, result] : [number, index, result, unsendable],
    ),
  };
}

export function sessionsOfImage({ open, ended }: SessionsImage): SessionTable {
  return {
    open: new Map(open.map(({ id, answers, ...session }) => [id, { ...session, answers: answersOfImage(answers) }])),
    ended: new Map(ended),
  };
}

function answersOfImage(answers: SessionImage['answers']): Session['answers'] {
  return new Map(
    answers.map(([number, index, result, unsendable]) => [
      number,
      unsendable === undefined ? { index, result } : { index, result, unsendable },
    ]),
  );
}
