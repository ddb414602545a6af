import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { applyCommand, emptyStore, type Store, type Transaction } from '../store/index.js';
import { cancellation, markedTransaction, interpretMarker, unmarkedOutcome, type Slot } from './markers.js';

function execute(store: Store, body: Pick<Transaction, 'compare' | 'then' | 'else'>): ReturnType<typeof done> {
  return done(applyCommand(store, { kind: 'txn', requestId: '', ...body }).outcome);
}

function done<T extends { readonly kind: string }>(outcome: T): Extract<T, { kind: 'txn-done' }> {
  if (outcome.kind !== 'txn-done') throw new Error(`not done: ${JSON.stringify(outcome)}`);
  return outcome as Extract<T, { kind: 'txn-done' }>;
}

const append: Transaction = {
  kind: 'txn',
  requestId: 'r1',
  compare: [{ key: 'open', target: 'create', operator: '>', operand: 0 }],
  then: [{ kind: 'put', key: 'list', value: 1, leaseId: '' }],
  else: [{ kind: 'get', key: 'list' }],
};

const open = { compare: [], then: [{ kind: 'put', key: 'open', value: true, leaseId: '' }], else: [] } as const;
const close = { compare: [], then: [{ kind: 'delete', key: 'open' }], else: [] } as const;

describe('a transaction with a marker', () => {
  it('returns the same result as without a marker', () => {
    const store = emptyStore();
    const slot: Slot = { key: 'marks/1', modRevision: 0 };
    const refused = execute(store, markedTransaction(append, slot, false));
    expect(unmarkedOutcome(append, refused)).toMatchObject({
      succeeded: false,
      results: [{ kind: 'get', found: null }],
    });
    // A transaction that changes nothing creates no revision.
    expect(store.revision).toBe(0);
    execute(store, open);
    const succeeded = unmarkedOutcome(append, execute(store, markedTransaction(append, slot, false)));
    expect(succeeded).toEqual({ kind: 'txn-done', succeeded: true, revision: 2, results: [{ kind: 'put' }] });
  });

  it('takes effect at most once, in any order of copies, cancellations and other changes', async () => {
    const step = fc.constantFrom('copy', 'copy', 'call off', 'open', 'close');
    const steps = fc.array(step as fc.Arbitrary<'copy' | 'call off' | 'open' | 'close'>, { maxLength: 12 });
    await fc.assert(
      fc.property(steps, (arriving) => {
        const store = emptyStore();
        const slot: Slot = { key: 'marks/1', modRevision: 0 };
        const verdict = new Set<string>();
        for (const what of arriving) {
          if (what === 'open' || what === 'close') {
            execute(store, what === 'open' ? open : close);
            continue;
          }
          const body = what === 'copy' ? markedTransaction(append, slot, true) : cancellation(append.requestId, slot);
          const outcome = execute(store, body);
          if (!outcome.succeeded) verdict.add(JSON.stringify(interpretMarker(append.requestId, outcome.results)));
          else if (what === 'copy') verdict.add(JSON.stringify(fateOf(unmarkedOutcome(append, outcome))));
          else verdict.add(JSON.stringify({ kind: 'marked', branch: 'none', modRevision: outcome.revision }));
        }
        // Every response reports the same outcome.
        expect(verdict.size).toBeLessThanOrEqual(1);
        expect(store.entries.get('list')?.version ?? 0).toBe([...verdict].join().includes('"then"') ? 1 : 0);
      }),
      { numRuns: 500 },
    );
  });

  it('detects that another request has used its marker key', () => {
    const store = emptyStore();
    const slot: Slot = { key: 'marks/1', modRevision: 0 };
    execute(store, cancellation('another', slot));
    const outcome = execute(store, markedTransaction(append, slot, true));
    expect(interpretMarker(append.requestId, outcome.results)).toEqual({ kind: 'overtaken', modRevision: 1 });
    execute(store, { compare: [], then: [{ kind: 'put', key: slot.key, value: 'foreign', leaseId: '' }], else: [] });
    const again = execute(store, markedTransaction(append, slot, true));
    expect(interpretMarker(append.requestId, again.results)).toEqual({ kind: 'overtaken', modRevision: 2 });
  });
});

function fateOf(outcome: ReturnType<typeof unmarkedOutcome>): object {
  return { kind: 'marked', branch: outcome?.succeeded === true ? 'then' : 'else', modRevision: outcome?.revision };
}
