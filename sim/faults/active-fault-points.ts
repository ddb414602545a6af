import { drawFate, foldWord, hashText, isWithinPpm } from '../fate.js';

/**
 * Decides when a fault point fires. It fires either with probability `ppm` each time the code reaches it, or only the
 * nth time after the fault started.
 */
export interface FaultPointRule {
  readonly point: string;
  readonly ppm: number;
  /** Counted from 1. If 0, `ppm` applies. */
  readonly occurrence: number;
}

interface ActivePoint {
  readonly name: string;
  readonly key: number;
  readonly rule: FaultPointRule;
  passed: number;
}

/**
 * The enabled fault points of one node, keyed by the name of the planned fault. A hash decides whether a point fires.
 * Its inputs are the seed, the fault, the node and a counter. The counter says how often the node has reached the
 * point, across restarts.
 */
export class ActiveFaultPoints {
  private readonly active: ActivePoint[] = [];
  private readonly passed = new Map<string, number>();

  /**
   * @param nodeKey A hash of the seed and the node.
   * @param salt Returns the current value of `RunHooks.saltAt`.
   */
  constructor(
    private readonly nodeKey: number,
    private readonly salt: () => number,
  ) {}

  add(name: string, rule: FaultPointRule): void {
    this.active.push({ name, key: foldWord(this.nodeKey, hashText(name)), rule, passed: 0 });
  }

  remove(name: string): void {
    for (let i = this.active.length - 1; i >= 0; i--) if (this.active[i]!.name === name) this.active.splice(i, 1);
  }

  /** The names of the points that the node's code has reached. */
  reached(): readonly string[] {
    return [...this.passed.keys()];
  }

  /** Called when the node's code reaches a point. Returns whether it fires. */
  pass(point: string): boolean {
    const passed = (this.passed.get(point) ?? 0) + 1;
    this.passed.set(point, passed);
    let fires = false;
    for (const entry of this.active) {
      if (entry.rule.point !== point) continue;
      entry.passed++;
      const { ppm, occurrence } = entry.rule;
      if (occurrence > 0) fires ||= entry.passed === occurrence;
      else fires ||= isWithinPpm(drawFate(entry.key, hashText(point), passed, this.salt()), ppm);
    }
    return fires;
  }
}
