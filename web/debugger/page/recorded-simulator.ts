import { describeOutcome } from '../../../sim/explanation/database/statement.js';
import { stepLines } from '../../../sim/explanation/process/step-lines.js';
import { unpackRun } from '../file/page-data.js';
import type { Outline } from '../replay/outline.js';
import type { Inspection, RunOrder } from '../replay/recorded-run.js';
import type { Simulator } from '../replay/worker.js';
import type { Captions } from '../timeline/captions.js';
import { search } from '../timeline/search.js';
import type { RecordedStep, ShownRun } from '../timeline/shown-run.js';
import { addressOf, causeOf, findStep, seriesOf } from '../timeline/timeline.js';
import type { SimulatorAccess } from './simulator-client.js';

export const NEEDS_SERVER =
  'A browser cannot run processes, so a saved page cannot rerun the simulation. Run "orrery ui" without --html.';

/** Stands in for the simulator in a run with processes. It shows what Node recorded, and asks `orrery ui` for reruns. */
export class RecordedSimulator implements SimulatorAccess {
  private readonly request = new AbortController();

  /** @param run Replaced when `record` is called. */
  constructor(
    private run: ShownRun,
    private readonly isServed: boolean,
  ) {}

  async ask<Method extends keyof Simulator>(
    method: Method,
    ...args: Parameters<Simulator[Method]>
  ): Promise<ReturnType<Simulator[Method]>> {
    return (await Reflect.apply(this[method], this, args)) as ReturnType<Simulator[Method]>;
  }

  end(): void {
    this.request.abort();
  }

  async record({ runCase }: RunOrder): Promise<string> {
    if (!this.isServed) throw new Error(NEEDS_SERVER);
    const options = { method: 'POST', body: JSON.stringify(runCase.plan), signal: this.request.signal };
    const response = await fetch(`${location.pathname}/what-if`, options).catch(() => {
      throw new Error('"orrery ui" did not respond. Start it again, and open the URL that it prints.');
    });
    if (!response.ok) throw new Error(await response.text());
    this.run = unpackRun(new Uint8Array(await response.arrayBuffer()));
    return this.run.fingerprint ?? '';
  }

  show(): ShownRun {
    return this.run;
  }

  inspect(event: number): Inspection<Outline> {
    const recorded = this.stepOf(event);
    const isTurn = seriesOf(this.run.timeline, event).kind === 'turn';
    const contents = isTurn ? recorded?.turn?.message : (this.run.timeline.fields[event] ?? undefined);
    const occurrence = isTurn ? (recorded?.occurrence ?? 0) : 0;
    return { turn: undefined, contents, restarts: [], occurrence, held: undefined, recorded };
  }

  cause(event: number): number {
    const { timeline } = this.run;
    const { kind, from } = seriesOf(timeline, event);
    if (kind === 'observation') return findStep(timeline, addressOf(timeline, event));
    const isSegment = from !== '' && this.stepOf(event)?.process === undefined;
    return findStep(timeline, (isSegment ? '' : this.stepOf(event)?.cause) || causeOf(timeline, event));
  }

  search(query: string, captions: Captions): number[] {
    const { timeline } = this.run;
    const turnOf = (event: number): RecordedStep | undefined =>
      seriesOf(timeline, event).kind === 'turn' ? this.stepOf(event) : undefined;
    return search(timeline, query, {
      captions,
      contentsOf: (event) => this.inspect(event).contents,
      linesOf(event) {
        const { process } = turnOf(event) ?? {};
        if (process === undefined) return [];
        // The lines of a step have only the start of its console output, and no statement's result.
        const outcomes = process.sent.flatMap(({ statement }) =>
          statement === undefined ? [] : [statement.session, statement.text, describeOutcome(statement)],
        );
        const notes = process.notes.map(({ text }) => text);
        return [...stepLines(process, { lines: Infinity, details: Infinity }), ...outcomes, ...notes];
      },
      effectsOf: (event) => turnOf(event)?.turn?.sent,
    });
  }

  private stepOf(event: number): RecordedStep | undefined {
    const { timeline, steps } = this.run;
    const { kind, actor } = seriesOf(timeline, event);
    return kind === 'lost' || actor === '' ? undefined : steps?.[addressOf(timeline, event)];
  }
}
