import type { Observation } from '../../../runtime/actor/observation.js';
import { findSubjects, type Subject } from '../../properties/subjects.js';
import type { Turn } from '../capture/turn.js';

/**
 * A message or observation that contains values from a violation's message. `about` lists those values as indexes into
 * the `subjects` array.
 */
interface Mention {
  readonly type: string;
  readonly isObserved: boolean;
  readonly about: ReadonlySet<number>;
}

/**
 * A handler that emits many observations, for example while replaying a log, is likely to mention a relevant id by
 * chance. This many unrelated observations halve the score for its observations.
 */
const UNRELATED_OBSERVATIONS = 4;
/**
 * An observation gets this bonus if the violating step emitted one with the same type and id. For example, if the
 * violation is that `t4` moved twice, the first `moved t4` gets the bonus.
 */
const REPEAT_BONUS = 6;
/**
 * The score of a message or observation is divided by this if it shares only numbers with the violation, and no id. For
 * example, if the violation is about attempt 1 of `job-7`, attempt 1 of another job matters little.
 */
const WITHOUT_ID = 8;

/**
 * Scores each actor turn by how often its messages and observations contain the ids and numbers from the violation's
 * message. Rare values score higher, and observations count twice as much as messages.
 * @param violating The index of the turn that violated the property, or -1 if there is none.
 */
export function scoreMentions(
  turns: readonly Turn[],
  observedIn: (turn: Turn) => readonly Observation[],
  subjects: readonly Subject[],
  violating: number,
): readonly number[] {
  // Most turns of a long run mention no subject, and score 0.
  const mentions = turns.map((turn) => {
    const own = subjects.length === 0 ? [] : mentionsOf(turn, observedIn(turn), subjects);
    return own.some(({ about }) => about.size > 0) ? own : [];
  });
  const counts = new Map<string, number>();
  for (const own of mentions.filter(({ length }) => length > 0))
    for (const words of wordsOf(own)) counts.set(words, (counts.get(words) ?? 0) + 1);
  const saidLast = wordsOf((mentions[violating] ?? []).filter(({ isObserved }) => isObserved));
  const isAboutAnId = ({ about }: Mention): boolean => [...about].some((at) => typeof subjects[at]!.value === 'string');
  const hasIds = mentions.some((own) => own.some(isAboutAnId));
  const worthOf = (mention: Mention): number => {
    let worth = 0;
    for (const index of mention.about) {
      const words = `${mention.type} ${index}`;
      const rare = 2 + rarity(counts.get(words) ?? 1, turns.length);
      worth += saidLast.has(words) ? rare + REPEAT_BONUS : rare / weaknessOf(subjects[index]!);
    }
    return isAboutAnId(mention) || !hasIds ? worth : worth / WITHOUT_ID;
  };
  return mentions.map((own) => {
    if (own.length === 0) return 0;
    const [observed, heard] = [own.filter(({ isObserved }) => isObserved), own.filter(({ isObserved }) => !isObserved)];
    const others = observed.filter(({ about }) => about.size === 0).length;
    const most = (some: readonly Mention[]): number => Math.max(0, ...some.map(worthOf));
    return most(observed) / (1 + others / UNRELATED_OBSERVATIONS) + most(heard) / 2;
  });
}

/** The base-2 logarithm of `whole / count`, rounded down. */
export function rarity(count: number, whole: number): number {
  return 31 - Math.clz32(Math.max(1, Math.floor(whole / Math.max(1, count))));
}

function mentionsOf(
  { message, sent }: Turn,
  observations: readonly Observation[],
  subjects: readonly Subject[],
): Mention[] {
  const observed = observations.map((one) => ({
    type: one.type,
    isObserved: true,
    about: findSubjects(one, subjects),
  }));
  const messages = [...(message === undefined ? [] : [message]), ...sent.map((one) => one.message)];
  return [
    ...observed,
    ...messages.map((one) => ({ type: one.type, isObserved: false, about: findSubjects(one, subjects) })),
  ];
}

function wordsOf(mentions: readonly Mention[]): ReadonlySet<string> {
  return new Set(mentions.flatMap(({ type, about }) => [...about].map((index) => `${type} ${index}`)));
}

/** A number without a field name is weak evidence, because it could mean anything. */
function weaknessOf({ field, value }: Subject): number {
  return typeof value === 'number' && field === '' ? 4 : 1;
}
