import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { changesBetween, type StateChange } from '../state/state-changes.js';
import type { TurnEvent, Twin } from './story-event.js';
import { findSubjects, type Subjects } from '../../properties/subjects.js';
import type { StateAt } from '../capture/turn.js';

/**
 * Helps to explain a violation that involves two nodes, such as "n1 and n2 both lead term 3". The violating actor has a
 * counterpart on the other node, which emitted the same kind of observation earlier. This compares their states at
 * those two moments. It only compares the parts changed by the violating step, because the rest can differ harmlessly.
 * @param events The events that led to the violation, with their state changes.
 */
export function findTwin(
  events: readonly TurnEvent[],
  { nodes, named }: Subjects,
  states: ReadonlyMap<StepAddress, StateAt>,
): Twin | undefined {
  const violating = events.find(({ isViolation }) => isViolation);
  if (violating === undefined || !nodes.has(violating.turn.node)) return undefined;
  const saidBy = ({ observations }: TurnEvent): readonly string[] =>
    observations.filter((one) => findSubjects(one, named).size > 0).map(({ type }) => type);
  const said = new Set(saidBy(violating));
  const other = events.findLast((event) => {
    const { node, actor } = event.turn;
    const isSameActor = node !== violating.turn.node && nodes.has(node) && actor === violating.turn.actor;
    return isSameActor && saidBy(event).some((type) => said.has(type));
  });
  const [own, theirs] = [states.get(violating.turn.step), states.get(other?.turn.step ?? '')];
  if (other === undefined || own?.after === undefined || theirs?.after === undefined) return undefined;
  const changed = new Set(violating.changes?.map(({ path }) => kindOf(path)));
  const differences = changesBetween(theirs.after, own.after).filter(({ path }) => changed.has(kindOf(path)));
  return differences.length === 0 ? undefined : { step: other.turn.step, differences };
}

/** The container of a path: `replica.requests` for `replica.requests.c1/7.index`, `decided` for `decided.t4`. */
function kindOf(path: StateChange['path']): string {
  const parts = path.split('.');
  return parts.slice(0, Math.min(2, Math.max(1, parts.length - 1))).join('.');
}
