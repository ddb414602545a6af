import { AssertionFailure } from '../assert.js';
import type { Plain } from '../schema/data.js';
import { stateFromPlain } from '../schema/state-image.js';
import type { AnyActorDefinition } from './actor.js';

/** `context.save` stores the actor's state under this name. */
export const SAVED_STATE = '$state';
/** The `version` of the saved state. It is stored only if it is above 1. */
export const SAVED_VERSION = '$version';

export function versionOf({ version = 1, migrate }: AnyActorDefinition): number {
  if (Number.isSafeInteger(version) && version >= 1) return version;
  // A definition that was written before `migrate` existed may use the field for something else.
  if (migrate === undefined) return 1;
  throw new AssertionFailure(`an actor's version must be an integer of at least 1, got ${JSON.stringify(version)}`);
}

/** Rebuilds the state that an actor saved, in the shape of its current definition. */
export function restoreState(definition: AnyActorDefinition, cells: ReadonlyMap<string, Plain>): unknown {
  const state = stateFromPlain(cells.get(SAVED_STATE)!);
  const [from, version] = [(cells.get(SAVED_VERSION) ?? 1) as number, versionOf(definition)];
  if (from === version) return state;
  const mismatch = `the saved state has version ${from}, but this code has version ${version}`;
  if (from > version) throw new AssertionFailure(`${mismatch}; upgrade the code`);
  const migrated: unknown = definition.migrate?.(state, from);
  if (migrated === undefined) throw new AssertionFailure(`${mismatch}; define a migrate that returns the new state`);
  return migrated;
}
