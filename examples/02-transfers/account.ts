import { actor, messages, t, type Context, type MessageOf } from 'orrery';

export const Account = messages('account', {
  withdraw: { id: t.string, amount: t.int },
  deposit: { id: t.string, amount: t.int },
  done: { id: t.string },
  refused: { id: t.string },
});
export type AccountContext = Context<MessageOf<typeof Account>>;

/** An account's parameters. A type alias, because TypeScript does not accept an interface as plain data. */
export type Opening = { readonly balance: number };
type Decision = 'done' | 'refused';
interface State {
  balance: number;
  /** The decision for each transfer id. Refusals are kept too, so that a delayed duplicate is also refused. */
  readonly decided: Map<string, Decision>;
}

/** Decides each transfer once, despite duplicate requests and crashes. */
export const account = actor(Account, {
  init: ({ balance }: Opening): State => ({ balance, decided: new Map() }),
  recover({ cells }, { balance }): State {
    const decided = [...cells].flatMap(([name, decision]) =>
      name.startsWith('transfer/') ? [[name.slice(9), decision as Decision] as const] : [],
    );
    return { balance: Number(cells.get('balance') ?? balance), decided: new Map(decided) };
  },
  on: {
    withdraw: (context, state, { id, amount }) => move(context, state, id, -amount),
    deposit: (context, state, { id, amount }) => move(context, state, id, amount),
  },
});

function move(context: AccountContext, state: State, id: string, amount: number): void {
  const known = state.decided.get(id);
  if (known !== undefined) return context.reply({ type: known, id });
  const decision = state.balance + amount < 0 ? 'refused' : 'done';
  state.decided.set(id, decision);
  context.storage.put(`transfer/${id}`, decision); // atomic with the balance: a turn's writes are one record
  if (decision === 'done') {
    state.balance += amount;
    context.storage.put('balance', state.balance);
    context.observe({ type: 'moved', id, amount, balance: state.balance });
  }
  context.reply({ type: decision, id });
}
