import { actor, combineMessages, messages, t, type Context, type MessageOf } from 'orrery';
import { Account, account } from './account.js';

const Orders = messages('orders', { transfer: { id: t.string, from: t.string, to: t.string, amount: t.int } });
const Teller = combineMessages('teller', Orders, Account);
type TellerContext = Context<MessageOf<typeof Teller>>;

export interface Transfer {
  readonly id: string;
  readonly from: string;
  readonly to: string;
  readonly amount: number;
  readonly step: 'withdraw' | 'deposit';
}

/** Withdraws from one account and deposits into the other. Retries each step until it gets a reply. */
export const teller = actor(Teller, {
  init: () => ({ open: new Map<string, Transfer>(), done: 0, refused: 0 }),
  on: {
    transfer(context, state, { id, from, to, amount }) {
      const transfer: Transfer = { id, from, to, amount, step: 'withdraw' };
      state.open.set(id, transfer);
      ask(context, transfer);
    },
    // Replies that arrive after the timeout are dropped, so this reply belongs to the current step.
    done(context, state, { id }) {
      const transfer = state.open.get(id);
      if (transfer === undefined) return;
      if (transfer.step === 'withdraw') {
        const next: Transfer = { ...transfer, step: 'deposit' };
        state.open.set(id, next);
        ask(context, next);
      } else {
        state.open.delete(id);
        state.done++;
      }
    },
    refused(context, state, { id }) {
      if (!state.open.delete(id)) return;
      state.refused++;
      context.observe({ type: 'refused', id });
    },
  },
  signals: {
    // The account may have moved the money even though the request timed out.
    askTimedOut(context, state, { tag }) {
      const transfer = state.open.get(String(tag));
      if (transfer === undefined) return;
      context.observe({ type: 'asked-again', id: transfer.id });
      ask(context, transfer);
    },
  },
});

function ask(context: TellerContext, { id, from, to, amount, step }: Transfer): void {
  const place = step === 'withdraw' ? from : to;
  context.ask(account.at(place, 'account'), { type: step, id, amount }, { timeoutMs: 100, tag: id });
}
