import type { Monitor } from '../../sim/index.js';
import { describeNode } from '../../sim/protocol-checks/gossip/observed.js';
import { watching } from '../watching.js';

/** Checks that a conditional write replaces exactly the version that it expected. */
export function checkedWritesHold(): Monitor {
  const overOf = new Map<string, number>();
  return watching(['register-written', 'checked-write-done'], (seen, record) => {
    const write = `${seen.key} ${seen.counter} ${seen.writer}`;
    if (seen.type === 'register-written') return void overOf.set(write, seen.overCounter);
    const over = overOf.get(write);
    if (seen.expected === 0 || over === seen.expected) return undefined;
    return `${describeNode(record)}: a write of ${seen.key} expected version ${seen.expected}, but replaced ${over ?? 'an unknown version'}`;
  });
}
