import type { Plain, PlainObject } from '../../../../runtime/schema/data.js';
import { untagged } from '../../histories/edn-values.js';
import { isOpen, wholeNumberOf, type Operation } from '../../histories/index.js';
import type { Decision } from '../decisions/decision.js';
import { textOf, type Model } from '../model.js';
import { withShortcuts } from './shortcuts.js';
import { validateName } from './values.js';

/**
 * A model of Jepsen's bank test. `transfer({from, to, amount})` moves money, and `read` returns an object with the
 * balance of every account. Every read must show the same total and no negative balance. This requires a consistent
 * snapshot, not the latest one, so stale reads are allowed.
 * The state is the total, or null until it is known.
 * @param initial The total, or the initial balances. By default the first read determines the total.
 */
export function bank(initial: Plain = null): Model<bigint | null> {
  const total = initial === null ? undefined : (wholeNumberOf(initial) ?? totalOf(initial));
  const model: Model<bigint | null> = {
    name: 'bank',
    initial: () => total ?? null,
    step(known, { f, result }) {
      if (f === 'transfer' || result === undefined) return known;
      const found = totalOf(result);
      return (known === null || found === known) && debtIn(result) === undefined ? found : undefined;
    },
    stateKey: String,
    partition: ({ key }) => key,
    // A transfer never changes the total, whereas the first read sets it.
    isRead: ({ f }) => f === 'transfer',
    fault: (operation) => validateName(operation, ['transfer', 'read']) ?? validateBankRead(operation),
    describeState: (known) => (known === null ? 'a bank' : `a total of ${known}`),
  };
  return withShortcuts(model, { decide: (operations) => decideBank(operations, total) });
}

function decideBank(operations: readonly Operation[], given: bigint | undefined): Decision {
  const reads = operations
    .filter((operation) => operation.f === 'read' && !isOpen(operation) && operation.result !== undefined)
    .sort((left, right) => left.returnedAt - right.returnedAt);
  const [first] = reads;
  if (first === undefined) return 'legal';
  const total = given ?? totalOf(first.result ?? null);
  const state = `a total of ${total}`;
  for (const read of reads) {
    const found = totalOf(read.result ?? null);
    if (found !== total) {
      const witnesses = given === undefined ? [first] : [];
      const reason = `the balances sum to ${found}, but the total must be ${total}`;
      return { culprit: read, witnesses, state, reason };
    }
    const debt = debtIn(read.result ?? null);
    if (debt === undefined) continue;
    const [account, balance] = debt;
    const reason = `account ${account} has a negative balance of ${String(balance)}`;
    return { culprit: read, witnesses: [], state, reason };
  }
  return 'legal';
}

function balancesOf(given: Plain): readonly (readonly [string, Plain])[] {
  const balances = untagged(given);
  return typeof balances === 'object' && balances !== null ? Object.entries(balances as PlainObject) : [];
}

function debtIn(given: Plain): readonly [string, Plain] | undefined {
  return balancesOf(given).find(([, balance]) => (wholeNumberOf(balance) ?? 0n) < 0n);
}

function totalOf(given: Plain): bigint {
  return balancesOf(given).reduce((sum, [, balance]) => sum + (wholeNumberOf(balance) ?? 0n), 0n);
}

function validateBankRead({ f, result }: Operation): string | undefined {
  if (f !== 'read' || result === undefined) return undefined;
  const balances = balancesOf(result);
  const isValid =
    typeof result === 'object' &&
    result !== null &&
    balances.every(([, balance]) => wholeNumberOf(balance) !== undefined);
  return isValid ? undefined : `read must return an integer balance for each account, got ${textOf(result)}`;
}
