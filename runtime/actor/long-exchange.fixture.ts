// Two actors that play ping-pong. `left` starts when it gets `play`, or at its start if it has a parameter.
import { actor, type ActorSpec } from './actor.js';
import { messages, t } from '../schema/schema.js';

/** With `rounds: 0`, the game never ends. `does` is what `left` does in each round. */
export type Game = { readonly rounds: number; readonly does?: 'observe' | 'save' };

const player = actor(messages('game', { play: { rounds: t.int }, ping: {}, pong: {}, score: {}, due: {} }), {
  init: (game: Game | null) => ({ rounds: game?.rounds ?? 0, does: game?.does ?? '', played: 0 }),
  start(context, _state, game) {
    if (game !== null) context.send(`${context.node}/right`, { type: 'ping' });
  },
  on: {
    play(context, state, { rounds }) {
      state.rounds = rounds;
      context.setTimer('due', 1, { type: 'due' });
      context.send(`${context.node}/right`, { type: 'ping' });
    },
    ping: (context) => context.reply({ type: 'pong' }),
    pong(context, state) {
      if (state.does === 'observe') context.observe({ type: 'round' });
      if (state.does === 'save') context.save(state);
      if (++state.played === state.rounds) context.observe({ type: 'over' });
      else context.reply({ type: 'ping' });
    },
    score: (context, { played }) => context.reply({ type: 'scored', played }),
    due: (context) => context.observe({ type: 'due' }),
  },
});

export function players(game: Game | null = null): ActorSpec[] {
  return [
    { name: 'left', definition: player, params: game },
    { name: 'right', definition: player, params: null },
  ];
}
