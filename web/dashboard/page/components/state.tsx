import { Ban, Check, Clock, LoaderCircle, Minus, Pause, TriangleAlert, X, type LucideIcon } from 'lucide-preact';
import type { VNode } from 'preact';
import { labelOf } from '../format.js';

type Tone = 'good' | 'bad' | 'active' | 'waiting' | 'neutral';

/** Each state has an icon as well as a colour, for readers who cannot tell the colours apart. */
const LOOKS: readonly (readonly [Tone, LucideIcon, states: readonly string[]])[] = [
  ['good', Check, ['succeeded', 'up', 'active']],
  ['bad', X, ['failed', 'timed-out', 'timed_out', 'lost', 'down']],
  ['bad', TriangleAlert, ['open', 'rolled-back']],
  ['active', LoaderCircle, ['running', 'retrying']],
  ['waiting', Clock, ['pending', 'waiting']],
  ['waiting', Pause, ['paused']],
  ['neutral', Ban, ['cancelled']],
];

function lookOf(state: string): readonly [Tone, LucideIcon, ...unknown[]] {
  return LOOKS.find(([, , states]) => states.includes(state.toLowerCase())) ?? ['neutral', Minus];
}

export function toneOf(state: string): Tone {
  return lookOf(state)[0];
}

export function StateIcon({ state }: { readonly state: string }): VNode {
  const [tone, Icon] = lookOf(state);
  return <Icon class={`state-icon ${tone}`} strokeWidth={2.75} />;
}

export function Badge({ state, label = labelOf(state) }: { readonly state: string; readonly label?: string }): VNode {
  return (
    <span class={`badge ${toneOf(state)}`}>
      <StateIcon state={state} />
      {label}
    </span>
  );
}

type Result = { readonly key: string; readonly state: string; readonly title: string; readonly href: string };

/** One small bar per result. The bars are skipped by Tab, because a page can have a thousand of them. */
export function ResultGrid({ results }: { readonly results: readonly Result[] }): VNode {
  return (
    <span class="result-grid">
      {results.map(({ key, state, title, href }) => (
        <a key={key} class={toneOf(state)} href={href} title={title} aria-label={title} tabIndex={-1} />
      ))}
    </span>
  );
}

export function Meter({ used, limit }: { readonly used: number; readonly limit: number }): VNode {
  const share = limit === 0 ? 1 : Math.min(1, used / limit);
  return (
    <span class="meter">
      <span class={share === 1 ? 'waiting' : 'active'}>
        <span style={{ width: `${100 * share}%` }} />
      </span>
      {used.toLocaleString()} of {limit.toLocaleString()}
    </span>
  );
}
