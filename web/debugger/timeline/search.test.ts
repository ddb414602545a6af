import { expect, it } from 'vitest';
import { search } from './search.js';
import { buildTimeline } from './timeline-builder.js';

const OBSERVED = [
  ['n1', 'took', 'j1'],
  ['n1', 'expired', 'j1'],
  ['n2', 'took', 'j2'],
  ['n2', 'took', 'j1'],
  ['n2', 'expired', 'j2'],
] as const;
const timeline = buildTimeline(
  ['n1', 'n2'],
  OBSERVED.map(([node, type, job], step) => ({
    kind: 'observation',
    node,
    actor: 'queue',
    type,
    step,
    atUs: step,
    fields: { lease: { job } },
  })),
);
const found = (query: string): number[] =>
  search(timeline, query, {
    contentsOf: (event) => timeline.fields[event],
    linesOf: (event) =>
      [
        ['UPDATE order_items SET state = $1 -- t60'],
        [],
        ['it has expired'],
        ['POST /charges {"cents":50,"key": "k1"}'],
      ][event] ?? [],
    captions: new Map([[2, ['reads open.t6{step=withdraw}']]]),
  });

it.each([
  ['took', [0, 2, 3]],
  ['took n2/queue', [2, 3]],
  ['j2', [2, 4]],
  ['expired job=j1', [1]],
  ['n2:3', [3]],
  ['TOOK J1', [0, 3]],
  ['update items $1', [0]],
  ['lease: "j2",', [2, 4]],
  ['t6', [2]],
  ['step=withdraw', [2]],
  ['cents=50', [3]],
  ['key=k1', [3]],
  ['cents=5', []],
  ['pdate', []],
  ['expired', [1, 2, 4]],
  ['expired after expired of the same job', []],
  ['(.* [ \\', []],
  ['took after expired', [2, 3]],
  ['`took` after `expired` of the same job', [3]],
  ['took after took same job', [3]],
  ['took after expired of the same job and node', []],
  ['took after expired of the same colour', []],
])('finds %s', (query, events) => expect(found(query)).toEqual(events));

it.each(['took after', 'after took', 'took of the same job', 'a after b after c', 'x'.repeat(501)])(
  'rejects query %#',
  (query) => {
    expect(() => found(query)).toThrow(SyntaxError);
  },
);
