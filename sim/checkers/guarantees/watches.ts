/** The watch guarantees that etcd documents. Each can be violated independently. */
export type WatchGuarantee = 'ordered' | 'unique' | 'atomic' | 'reliable' | 'resumable' | 'bookmarkable';

/** A change to a key. A key changes at most once per revision. */
export interface StoreEvent {
  readonly revision: number;
  readonly key: string;
  readonly kind: 'put' | 'delete';
}

export interface WatchAsked {
  readonly prefix: string;
  /** The first revision requested, or 0 to start with the next change. */
  readonly fromRevision: number;
}

/** One message to a watcher. */
export interface WatchResponse {
  readonly events: readonly StoreEvent[];
  /** True if the revision of the last event continues in the next response. */
  readonly isFragment?: boolean;
  /** The store claims that all events up to and including this revision have been delivered. */
  readonly progressRevision?: number;
}

export interface WatchViolation {
  readonly guarantee: WatchGuarantee;
  /** The 0-based index of the response that violates the guarantee. */
  readonly response: number;
  readonly message: string;
}

/**
 * Checks the responses of one watch against the store's history.
 *
 * **ordered**: revisions never decrease. **unique**: no event is delivered twice. **atomic**: a revision arrives in one
 * response, or in fragments of one. **reliable**: no event between the first and last delivered events is missing.
 * **resumable**: the watch starts at the requested revision. **bookmarkable**: a progress notification comes after all
 * the events that it covers.
 * @param history Every event of the store, in order.
 * @returns Each violated guarantee, with the first response that violates it.
 */
export function findWatchViolations(
  asked: WatchAsked,
  responses: readonly WatchResponse[],
  history: readonly StoreEvent[],
): readonly WatchViolation[] {
  const checker = new WatchChecker(asked, history);
  responses.forEach((response, index) => checker.take(response, index));
  return checker.violations();
}

class WatchChecker {
  private readonly found = new Map<WatchGuarantee, WatchViolation>();
  /** The store's events that the watch asked for. */
  private readonly wanted: readonly StoreEvent[];
  private readonly delivered = new Set<string>();
  private latestRevision = 0;
  /** The highest revision that a progress notification has covered. */
  private bookmark = 0;
  /**
   * The index in `wanted` of the next expected event. A watch without a start revision may start at any event, so it
   * expects none until the first is delivered.
   */
  private due: number | undefined;
  private hasStarted = false;
  private isInFragment = false;

  constructor(
    private readonly asked: WatchAsked,
    history: readonly StoreEvent[],
  ) {
    this.wanted = history.filter(({ key, revision }) => key.startsWith(asked.prefix) && revision >= asked.fromRevision);
    if (asked.fromRevision > 0) this.due = 0;
  }

  violations(): readonly WatchViolation[] {
    return [...this.found.values()];
  }

  take({ events, isFragment = false, progressRevision }: WatchResponse, response: number): void {
    const [first] = events;
    // A response may continue the revision of the previous one only if that one was marked as a fragment.
    if (first !== undefined && first.revision === this.latestRevision && !this.isInFragment) {
      this.note('atomic', response, `revision ${first.revision} was split across several responses`);
    }
    for (const event of events) this.takeEvent(event, response);
    if (first !== undefined) this.isInFragment = isFragment;
    if (progressRevision !== undefined) this.takeProgress(progressRevision, response);
  }

  private takeEvent(event: StoreEvent, response: number): void {
    const name = nameOf(event);
    if (event.revision < this.latestRevision)
      this.note('ordered', response, `${name} was delivered after revision ${this.latestRevision}`);
    if (event.revision <= this.bookmark) {
      const bookmark = `a progress notification for revision ${this.bookmark}`;
      this.note('bookmarkable', response, `${name} was delivered after ${bookmark}`);
    }
    this.latestRevision = Math.max(this.latestRevision, event.revision);
    if (this.delivered.has(name)) return this.note('unique', response, `${name} was delivered twice`);
    this.delivered.add(name);
    this.follow(event, name, response);
  }

  /** Reports any events that were skipped before `event`, and then expects the one after it. */
  private follow(event: StoreEvent, name: string, response: number): void {
    const at = this.wanted.findIndex((candidate) => nameOf(candidate) === name);
    if (at < 0) return this.note('reliable', response, `${name} is not an event that the watch requested`);
    const guarantee = this.hasStarted ? 'reliable' : 'resumable';
    this.hasStarted = true;
    const due = this.due ?? at;
    const missed = this.wanted[due];
    if (at > due && missed !== undefined) {
      this.note(guarantee, response, `${name} was delivered, but the earlier ${nameOf(missed)} was skipped`);
    }
    this.due = Math.max(due, at + 1);
  }

  private takeProgress(revision: number, response: number): void {
    const missing = this.due === undefined ? undefined : this.wanted[this.due];
    if (missing !== undefined && missing.revision <= revision) {
      const claim = `a progress notification covers revision ${revision}`;
      this.note('bookmarkable', response, `${claim}, but ${nameOf(missing)} was not delivered`);
    }
    this.bookmark = Math.max(this.bookmark, revision);
  }

  private note(guarantee: WatchGuarantee, response: number, message: string): void {
    if (!this.found.has(guarantee)) this.found.set(guarantee, { guarantee, response, message });
  }
}

function nameOf({ kind, key, revision }: StoreEvent): string {
  return `${kind} of ${key} at revision ${revision}`;
}
