import { popFromHeap, pushOnHeap } from './binary-heap.js';

interface Due {
  readonly atMs: number;
  readonly id: string;
}

/**
 * A priority queue of ids, ordered by due time. It consists of a binary heap and a map from each id to its current due
 * time. Rescheduling an id leaves a stale entry in the heap. Stale entries are skipped when they reach the top.
 */
export interface DueTimes {
  heap: Due[];
  readonly timesMs: Map<string, number>;
}

/** Limits the stale entries in the heap. The heap is rebuilt when its length exceeds `2 * ids + PLACES_LEFT`. */
const PLACES_LEFT = 64;

export function newDueTimes(): DueTimes {
  return { heap: [], timesMs: new Map() };
}

export function setDue(due: DueTimes, id: string, atMs: number): void {
  if (due.timesMs.get(id) === atMs) return;
  due.timesMs.set(id, atMs);
  pushOnHeap(due.heap, { atMs, id }, isBefore);
  if (due.heap.length <= 2 * due.timesMs.size + PLACES_LEFT) return;
  // A sorted array is a valid heap.
  due.heap = [...due.timesMs].map(([id, atMs]) => ({ id, atMs })).sort((a, b) => (isBefore(a, b) ? -1 : 1));
}

export function forgetDue(due: DueTimes, id: string): void {
  due.timesMs.delete(id);
}

export function forgetAllDue(due: DueTimes): void {
  due.heap = [];
  due.timesMs.clear();
}

/** Removes and returns the earliest id that is due, or undefined if none is due. */
export function takeDue(due: DueTimes, nowMs: number): string | undefined {
  const atMs = nextDue(due);
  if (atMs === undefined || atMs > nowMs) return undefined;
  const { id } = popFromHeap(due.heap, isBefore)!;
  due.timesMs.delete(id);
  return id;
}

export function nextDue({ heap, timesMs }: DueTimes): number | undefined {
  for (let first = heap[0]; first !== undefined; first = heap[0]) {
    if (timesMs.get(first.id) === first.atMs) return first.atMs;
    popFromHeap(heap, isBefore);
  }
  return undefined;
}

function isBefore(left: Due, right: Due): boolean {
  return left.atMs < right.atMs || (left.atMs === right.atMs && left.id < right.id);
}
