import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { ProcessStep, ProcessSteps } from '../process/process-steps.js';
import type { Statement } from './statement.js';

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

/**
 * A pool sends a queued statement from the callback of whichever statement freed the connection. So the line that resumes
 * with the reply is better evidence of the caller, unless that step has several replies.
 */
export function correctCallers(steps: ProcessSteps): void {
  for (const statement of [...steps.values()].flatMap(statementsOf)) {
    const step = steps.get(statement.reply?.receivedAt ?? '');
    const line = step?.lines[0];
    if (step?.received.length === 1 && line?.resumes === true && line.continues !== undefined)
      statement.caller = { place: line.place, step: `${step.node}:${line.continues}` };
  }
}

export function sequencesOf(steps: ProcessSteps, statements: readonly Statement[]): readonly Sequence[] {
  const sequences: Sequence[] = [];
  const transactions = new Map<string, Sequence | undefined>();
  const endingIn = (isLast: (last: Statement) => boolean): Sequence | undefined =>
    sequences.find((sequence) => isLast(sequence.statements.at(-1)!));

  function sequenceFor({ session, caller, sentAt }: Statement): Sequence {
    // One call of a library can issue many statements.
    const isSameCall = ({ caller: other, reply }: Statement): boolean =>
      other?.step === caller?.step && other?.place === caller?.place && reply?.receivedAt === sentAt;
    let found = transactions.get(session) ?? endingIn(isSameCall);
    let request: string | undefined;
    let address: StepAddress = caller?.step ?? sentAt;
    for (let awaits = 0; awaits < AWAITS_MAX && found === undefined && request === undefined; awaits++) {
      const step = steps.get(address);
      if (step === undefined) break;
      found = endingIn(({ reply }) => reply?.receivedAt === step.step);
      request = step.received.at(-1)?.request;
      address = `${step.node}:${step.lines[0]?.continues}`;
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
