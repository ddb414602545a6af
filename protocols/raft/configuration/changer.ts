import type { NodeId } from '../../../runtime/actor/address.js';
import { isJoint, type Configuration } from './configuration.js';

/**
 * One step of a configuration change. `add-learner` demotes a voter. Adding an existing member or removing an absent
 * one has no effect.
 */
export type ConfigurationChange = {
  readonly change: 'add-voter' | 'add-learner' | 'remove';
  readonly node: NodeId;
};

export type ConfigurationFault =
  | 'simple-change-while-joint'
  | 'more-than-one-voter-changed'
  | 'no-voter-left'
  | 'joint-already'
  | 'no-voter-to-begin-with'
  | 'not-joint';

/** The error message for each reason. */
export const CONFIGURATION_FAULTS: Readonly<Record<ConfigurationFault, string>> = Object.freeze({
  'simple-change-while-joint': 'the configuration is joint; leave it before the next change',
  'more-than-one-voter-changed': 'the change adds or removes more than one voter; use a joint transition',
  'no-voter-left': 'the change would leave no voter; keep at least one',
  'joint-already': 'the configuration is already joint; leave it before the next change',
  'no-voter-to-begin-with':
    'a configuration without voters cannot become joint; add the first voter with a simple change',
  'not-joint': 'the configuration is not joint, so there is nothing to leave',
});

type Outcome = Configuration | { readonly fault: ConfigurationFault };

interface Draft {
  readonly voters: Set<NodeId>;
  readonly outgoing: ReadonlySet<NodeId>;
  readonly learners: Set<NodeId>;
  readonly learnersNext: Set<NodeId>;
}

/**
 * Applies a change of at most one voter (thesis, §4.1). Every old majority overlaps every new one, so joint consensus
 * is not needed. Any number of learners can change.
 */
export function changeSimply(configuration: Configuration, changes: readonly ConfigurationChange[]): Outcome {
  if (isJoint(configuration)) return { fault: 'simple-change-while-joint' };
  const draft = draftOf(configuration);
  for (const change of changes) applyChange(draft, change);
  if (draft.voters.size === 0) return { fault: 'no-voter-left' };
  if (difference(configuration.voters, draft.voters) > 1) return { fault: 'more-than-one-voter-changed' };
  return finished(draft, false);
}

/** Applies an arbitrary change by entering a joint configuration (thesis, §4.3). */
export function enterJoint(
  configuration: Configuration,
  changes: readonly ConfigurationChange[],
  autoLeave: boolean,
): Outcome {
  if (isJoint(configuration)) return { fault: 'joint-already' };
  if (configuration.voters.length === 0) return { fault: 'no-voter-to-begin-with' };
  const draft = draftOf({ ...configuration, outgoing: configuration.voters });
  for (const change of changes) applyChange(draft, change);
  if (draft.voters.size === 0) return { fault: 'no-voter-left' };
  return finished(draft, autoLeave);
}

/** Leaves a joint configuration: drops the outgoing voters and turns `learnersNext` into learners. */
export function leaveJoint(configuration: Configuration): Outcome {
  if (!isJoint(configuration)) return { fault: 'not-joint' };
  const { voters, learners, learnersNext } = configuration;
  return {
    voters,
    outgoing: [],
    learners: [...learners, ...learnersNext].sort(),
    learnersNext: [],
    autoLeave: false,
  };
}

function draftOf({ voters, outgoing, learners, learnersNext }: Configuration): Draft {
  return {
    voters: new Set(voters),
    outgoing: new Set(outgoing),
    learners: new Set(learners),
    learnersNext: new Set(learnersNext),
  };
}

function applyChange(draft: Draft, { change, node }: ConfigurationChange): void {
  const wasLearner = draft.learners.has(node);
  draft.voters.delete(node);
  draft.learners.delete(node);
  draft.learnersNext.delete(node);
  if (change === 'add-voter') draft.voters.add(node);
  else if (change === 'add-learner') {
    // An outgoing voter becomes a learner only when the joint configuration ends.
    if (draft.outgoing.has(node) && !wasLearner) draft.learnersNext.add(node);
    else draft.learners.add(node);
  }
}

function difference(before: readonly NodeId[], after: ReadonlySet<NodeId>): number {
  const staying = before.filter((node) => after.has(node)).length;
  return before.length + after.size - 2 * staying;
}

function finished({ voters, outgoing, learners, learnersNext }: Draft, autoLeave: boolean): Configuration {
  return {
    voters: [...voters].sort(),
    outgoing: [...outgoing].sort(),
    learners: [...learners].sort(),
    learnersNext: [...learnersNext].sort(),
    autoLeave,
  };
}
