import { getOrInsert } from '../../runtime/collections/lists.js';
import type { Observer, Shared } from './property.js';

/** Whether a monitor, a `Lookout` or a shared observer receives observations of this type. */
export function watchesType({ observe, watches }: Partial<Observer>, type: string): boolean {
  return observe !== undefined && (watches === undefined || watches.includes(type));
}

/** The observers requested by the properties of one run, in request order. */
export class SharedObservers implements Shared {
  private readonly observers = new Map<new () => Observer, Observer>();
  private readonly byType = new Map<string, readonly Observer[]>();

  the<T extends Observer>(observer: new () => T): T {
    let made = this.observers.get(observer) as T | undefined;
    if (made === undefined) {
      made = new observer();
      this.observers.set(observer, made);
      this.byType.clear();
    }
    return made;
  }

  observersOf(type: string): readonly Observer[] {
    return getOrInsert(this.byType, type, () =>
      [...this.observers.values()].filter((observer) => watchesType(observer, type)),
    );
  }
}
