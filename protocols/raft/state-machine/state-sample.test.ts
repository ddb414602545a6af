import { expect, it } from 'vitest';
import { Digest } from '../log/digest.js';
import { fromGraph, toGraph } from './graph.js';
import { hashSample } from './state-sample.js';

function hashOf(state, seed) {
  const digest = new Digest();
  hashSample(digest, state, seed);
  return digest.value();
}

function stateWith(n, place) {
  const at = (name) => (name === place ? n : 0);
  const state = {
    map: new Map([[{ key: at('key') }, [at('array')]]]),
    set: new Set([at('set')]),
    date: new Date(at('date')),
    bytes: Uint16Array.of(at('bytes')),
  };
  return Object.assign(state, { self: state });
}

it.each(['key', 'array', 'set', 'date', 'bytes'])('sees a difference in %s, but none in a restored copy', (place) => {
  const state = stateWith(1, place);
  expect(hashOf(state, 1)).not.toBe(hashOf(stateWith(2, place), 1));
  expect(hashOf(state, 1)).toBe(hashOf(fromGraph(toGraph(state, 'state')), 1));
});
