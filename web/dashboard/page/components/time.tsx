import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { formatDuration, formatFullTime, formatRelative, formatTime } from '../format.js';

/** Returns the current time, and renders the component again every `everyMs`. */
export function useNow(everyMs: number | false): number {
  const [, setTickMs] = useState(0);
  useEffect(() => {
    if (everyMs === false) return undefined;
    const timer = setInterval(() => setTickMs(Date.now()), everyMs);
    return () => clearInterval(timer);
  }, [everyMs]);
  return Date.now();
}

type Props = { readonly atMs: number };

export function Relative({ atMs }: Props): VNode {
  return <time title={formatFullTime(atMs)}>{formatRelative(atMs, useNow(5_000))}</time>;
}

export function Absolute({ atMs }: Props): VNode {
  return <time title={formatFullTime(atMs)}>{formatTime(atMs)}</time>;
}

/** The time since `atMs`, which counts up. */
export function Elapsed({ atMs }: Props): VNode {
  return <>{formatDuration(useNow(1_000) - atMs)}</>;
}
