import { expect, test } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { Member } from '../../api-actor/member.fixture.js';
import { workerKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';

test('beside an idle worker for other tasks, a waiting run is written once', () => {
  const member = new Member(1);
  member.node.tell('n1/sessions', { type: 'probe', probeId: 'p' } as Message);
  const { session } = member.node.sent.at(-1)!.message as Message & { session: string };
  const host = { node: 'n1', session };
  const names = ['e', 'd', 'c', 'b', 'a'];
  member.send('first');
  member.write([put(workerKey('@idle'), { session, slots: 9, offer: { types: ['function other'] }, host })]);
  for (const name of names) member.send(name);
  member.passMs(300, 10);
  const pending = member.node.observed
    .map(({ observation }) => observation as { type: string; state?: string; isSetAside?: boolean })
    .filter(({ type, state }) => type === 'execution-changed' && state === 'PENDING');
  expect(pending.filter(({ isSetAside }) => isSetAside)).toHaveLength(names.length);
  expect(pending).toHaveLength(names.length);
  for (const name of names) {
    member.endOldestWork();
    member.passMs(200, 10);
    expect(member.running.map((id) => id.at(-1))).toEqual([name]);
  }
});
