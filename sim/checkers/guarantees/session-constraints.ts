import { isOpen, type Operation } from '../histories/index.js';

/** The guarantees of Terry et al. (Session guarantees for weakly consistent replicated data, 1994). */
export type SessionGuarantee = 'read-your-writes' | 'monotonic-reads' | 'monotonic-writes' | 'writes-follow-reads';

/** A constraint from one session: the write `before` must precede the write `after`. */
export interface Constraint {
  readonly before: string;
  readonly after: string;
  readonly guarantee: SessionGuarantee;
  /** The operation that gave rise to the constraint. */
  readonly because: Operation;
}

/** The prefix of marker names. The name of a written value never starts with it. */
const MARK = '#';

/**
 * Returns true if `name` is a marker and not a written value. Markers are helper nodes that keep the graph of ordering
 * constraints small. Suppose that a write must follow 100 earlier writes of a session. The session's latest marker
 * already follows all 100, so one constraint on that marker is enough.
 */
export function isMark(name: string): boolean {
  return name.startsWith(MARK);
}

/** All constraints on the order of one key's writes. Their number is proportional to that of the operations. */
export class Constraints {
  readonly all: Constraint[] = [];
  private marks = 0;

  constructor(private readonly guarantees: ReadonlySet<SessionGuarantee>) {}

  add(guarantee: SessionGuarantee, before: string | undefined, after: string, because: Operation): void {
    if (before === undefined || before === after || !this.guarantees.has(guarantee)) return;
    this.all.push({ before, after, guarantee, because });
  }

  /** Creates a marker that follows the write of `value` and the previous marker, `former`. Returns its name. */
  mark(guarantee: SessionGuarantee, value: string, former: string | undefined, because: Operation): string {
    this.marks += 1;
    const mark = `${MARK}${this.marks}`;
    this.add(guarantee, value, mark, because);
    this.add(guarantee, former, mark, because);
    return mark;
  }
}

/** Derives one session's constraints on the order of one key's writes. No guarantee assumes another. */
export class SessionConstraints {
  private lastWrite: string | undefined;
  private lastRead: string | undefined;
  /** The marker that follows every write that this session has read. */
  private readMark: string | undefined;
  /** The values that this session has written, in order. Each one's marker follows it and the earlier ones. */
  private readonly own: { readonly value: string; readonly mark: string }[] = [];
  /** The index in `own` of each value. */
  private readonly placeOf = new Map<string, number>();
  /** The session's last read of one of its own values, and how many writes it had made by then. */
  private ownRead: { readonly value: string; readonly count: number } | undefined;

  constructor(private readonly ordering: Constraints) {}

  write(operation: Operation, value: string): void {
    this.ordering.add('monotonic-writes', this.lastWrite, value, operation);
    this.ordering.add('writes-follow-reads', this.readMark, value, operation);
    // A write with an unknown outcome may take effect after all of the session's later operations, or never.
    if (isOpen(operation)) return;
    this.lastWrite = value;
    const mark = this.ordering.mark('read-your-writes', value, this.own.at(-1)?.mark, operation);
    this.placeOf.set(value, this.own.length);
    this.own.push({ value, mark });
  }

  read(operation: Operation, value: string): void {
    this.ordering.add('monotonic-reads', this.lastRead, value, operation);
    this.seeOwnWrites(operation, value);
    this.readMark = this.ordering.mark('writes-follow-reads', value, this.readMark, operation);
    this.lastRead = value;
  }

  /** Applies read-your-writes to a read of `value`: each of the session's other writes must precede that value. */
  private seeOwnWrites(operation: Operation, value: string): void {
    const requireBefore = (before: string | undefined): void =>
      this.ordering.add('read-your-writes', before, value, operation);
    const place = this.placeOf.get(value);
    if (place === undefined) return requireBefore(this.own.at(-1)?.mark);
    const { ownRead } = this;
    const isRepeated = ownRead?.value === value;
    // The session wrote `value` and later read `ownRead.value`, so `value` is the older of the two. Reading `value` now
    // requires the opposite order. That is already a violation, so no further constraints are needed.
    if (ownRead !== undefined && !isRepeated && place < ownRead.count) return requireBefore(ownRead.value);
    // No marker follows the later writes without also following `value`, so each of them needs its own constraint.
    requireBefore(this.own[place - 1]?.mark);
    // An earlier read of the same value has already covered the writes up to `ownRead.count`.
    const from = isRepeated ? ownRead.count : place + 1;
    for (const later of this.own.slice(from)) requireBefore(later.value);
    this.ownRead = { value, count: this.own.length };
  }
}
