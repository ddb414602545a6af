import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { ProcessStep, ProcessSteps } from '../process/process-steps.js';
import { isIdempotent, type Statement } from './statement.js';

/** The statements of a transaction, or of a piece of work that awaits them one after another, on any connections. */
export interface Sequence {
  readonly node: string;
  /** The HTTP request that started the work. */
  readonly request: string | undefined;
  readonly statements: Statement[];
}

/** How many awaits can separate two statements of a sequence. */
const AWAITS_MAX = 20;

export function statementsOf({ sent }: ProcessStep): readonly Statement[] {
  return sent.flatMap(({ statement }) => statement ?? []);
}

export function sequencesOf(steps: ProcessSteps, statements: readonly Statement[]): readonly Sequence[] {
  const sequences: Sequence[] = [];
  const transactions = new Map<string, Sequence | undefined>();
  const endingIn = (isLast: (last: Statement) => boolean): Sequence | undefined =>
    sequences.find((sequence) => isLast(sequence.statements.at(-1)!));

  function sequenceFor(statement: Statement): Sequence {
    const { session, caller, sentAt } = statement;
    // One call of a library can issue many statements, and can resend one after reconnecting.
    const isSameCall = ({ caller: other, reply, text }: Statement): boolean =>
      other?.step === caller?.step &&
      other?.place === caller?.place &&
      (reply?.receivedAt === undefined
        ? text === statement.text && isIdempotent(statement)
        : reply.receivedAt === sentAt);
    let found = transactions.get(session) ?? endingIn(isSameCall);
    let request: string | undefined;
    let address: StepAddress = caller?.step ?? sentAt;
    for (let awaits = 0; awaits < AWAITS_MAX && found === undefined && request === undefined; awaits++) {
      const step = steps.get(address);
      if (step === undefined) break;
      found = endingIn(({ reply }) => reply?.receivedAt === step.step);
      request = step.received.at(-1)?.request;
      address = `${step.node}:${step.lines[0]?.continues}`;
      // A driver can act on a reply before it has read the last byte.
      found ??= endingIn(
        (last) =>
          last.reply?.receivedAt !== undefined &&
          last.caller?.step === address &&
          last.caller.place === step.lines[0]?.place,
      );
    }
    if (found === undefined) sequences.push((found = { node: steps.get(sentAt)!.node, request, statements: [] }));
    return found;
  }

  for (const statement of statements) {
    const sequence = sequenceFor(statement);
    sequence.statements.push(statement);
    transactions.set(statement.session, statement.isInTransaction ? sequence : undefined);
  }
  return sequences;
}
