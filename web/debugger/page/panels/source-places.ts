import type { Simulation, SimulatorBundle } from '../../file/page-data.js';

/** A source file and a line, both as 0-based indexes. */
export interface Place {
  readonly source: number;
  readonly line: number;
}

/** Maps lines of the simulator bundle back to source files. */
export class SourcePlaces {
  private readonly bundle: SimulatorBundle;
  private readonly lines: readonly string[];
  private readonly functions = new Map<string, readonly Place[]>();

  constructor(runner: Simulation['runner']) {
    this.bundle = { code: '', sourceOfLine: [], originalLine: [], ...runner };
    this.lines = this.bundle.code.split('\n');
  }

  /** Finds a `file:line`. Returns no result if the page does not have the file. */
  ofText(place: string): readonly Place[] {
    const colon = place.lastIndexOf(':');
    const source = this.bundle.sources.findIndex(({ name }) => name === place.slice(0, colon));
    return source < 0 ? [] : [{ source, line: Number(place.slice(colon + 1)) - 1 }];
  }

  /**
   * Maps the frames of a stack trace to source positions, innermost first. Drops the innermost frame if its function
   * has a one-line body. Such a function is usually a wrapper, and its caller is more informative.
   */
  ofStack(stack: string): readonly Place[] {
    const lines = Array.from(stack.matchAll(/blob:\S+:(\d+):\d+/g), ([, line]) => Number(line) - 1).filter(
      (line) => this.ofLine(line).length > 0,
    );
    const [innermost = 0] = lines;
    const onlyPassesOn =
      lines.length > 1 && this.lines[innermost - 1]!.startsWith('function ') && this.lines[innermost + 1] === '}';
    return lines.slice(onlyPassesOn ? 1 : 0).flatMap((line) => this.ofLine(line));
  }

  /** Finds a function by its source text. Returns no result if the text is ambiguous. */
  ofFunction(text: string): readonly Place[] {
    if (!this.functions.has(text)) {
      const [before = '', ...after] = this.bundle.code.split(text);
      this.functions.set(text, after.length === 1 ? this.ofLine(before.split('\n').length - 1) : []);
    }
    return this.functions.get(text)!;
  }

  /** All lines of a function. The bundle leaves out blank lines and comments, so the lines between are added. */
  ofWholeFunction(text: string): readonly Place[] {
    const [first] = text === '' ? [] : this.ofFunction(text);
    if (first === undefined) return [];
    const start = this.bundle.code.slice(0, this.bundle.code.indexOf(text)).split('\n').length - 1;
    const lines = text.split('\n').flatMap((_, index) => this.ofLine(start + index).map(({ line }) => line));
    return Array.from({ length: Math.max(...lines) - first.line + 1 }, (_, index) => ({
      ...first,
      line: first.line + index,
    }));
  }

  private ofLine(line: number): readonly Place[] {
    const source = this.bundle.sourceOfLine[line] ?? -1;
    return source < 0 ? [] : [{ source, line: this.bundle.originalLine[line]! }];
  }
}
