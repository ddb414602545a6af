/** The range of store revisions during which a run counts towards a limit. */
export interface Span {
  readonly executionId: string;
  readonly from: number;
  readonly to: number;
}

/** Describes the first moment at which more than `most` spans overlap. */
export function findTooMany(
  spans: readonly Span[],
  most: number,
  describe = (from: number): string => `revision ${from}`,
): string | undefined {
  const running = new Map<string, Span>();
  for (const span of spans.toSorted((left, right) => left.from - right.from)) {
    for (const [runId, { to }] of running) if (to <= span.from) running.delete(runId);
    running.set(span.executionId, span);
    if (running.size > most)
      return `${running.size} active at ${describe(span.from)}, but the limit is ${most}: ${[...running.keys()].join(', ')}`;
  }
  return undefined;
}
