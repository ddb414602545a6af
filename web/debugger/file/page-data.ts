import { Packr } from 'msgpackr';
import type { Timing } from '../../../sim/timing.js';
import type { RunOrder } from '../replay/recorded-run.js';
import type { ShownRun } from '../timeline/shown-run.js';
import type { Timeline } from '../timeline/timeline.js';

/** The data embedded in a debugger file. Only the script in the same file reads it, so the format needs no version. */
export interface PageData {
  readonly title: string;
  /** Set if an artifact was opened and its run has changed. It says how, in a few sentences. */
  readonly difference?: string;
  /**
   * What the horizontal axis shows. `order` is for operation histories, which have no timestamps: each `atUs` is then
   * the position of a call or return in the history.
   */
  readonly axis: 'time' | 'order';
  readonly run: ShownRun;
  /** The data needed to rerun the simulation. Absent if the events were recorded by real processes. */
  readonly simulation?: Simulation;
}

export interface Simulation {
  readonly order: RunOrder;
  readonly timing: Timing;
  readonly runner: SimulatorBundle | NodeRunner;
  /** The command line that replays the run. */
  readonly replayCommand: string;
}

/** Used for a scenario with processes, which only Node can run. */
export interface NodeRunner {
  /** The user's files that the processes ran. */
  readonly sources: SimulatorBundle['sources'];
  /** Whether `orrery ui` serves the page, and can therefore rerun the simulation. */
  readonly isServed: boolean;
}

/** The simulator and the scenario, bundled as a web worker script. */
export interface SimulatorBundle {
  readonly code: string;
  /** The source files of the scenario and its actors. Excludes the simulator, the runtime and libraries. */
  readonly sources: readonly { readonly name: string; readonly text: string }[];
  /** For each line of `code`: the index of its source file (or -1), and its 0-based line in that file. */
  readonly sourceOfLine: readonly number[];
  readonly originalLine: readonly number[];
}

type Column = 'seriesIndex' | 'atUs' | 'sinceUs' | 'step' | 'causeStep';
/**
 * The timeline as it is embedded in the file. Times and step numbers are delta-encoded, because small numbers compress
 * well.
 */
type PackedTimeline = Omit<Timeline, Column> & Record<Column, number[]>;
type PackedRun = Omit<ShownRun, 'timeline'> & { timeline: PackedTimeline };
type PackedData = Omit<PageData, 'run'> & { run: PackedRun };

const codec = new Packr({ useRecords: false, useToJSON: false, variableMapSize: true, copyBuffers: true });

export function packPageData(data: PageData): Uint8Array {
  return codec.pack({ ...data, run: { ...data.run, timeline: packTimeline(data.run.timeline) } } satisfies PackedData);
}

export function unpackPageData(bytes: Uint8Array): PageData {
  const data = codec.unpack(bytes) as PackedData;
  return { ...data, run: { ...data.run, timeline: unpackTimeline(data.run.timeline) } };
}

/** Packs the response to a request for a rerun. */
export function packRun(run: ShownRun): Uint8Array {
  return codec.pack({ ...run, timeline: packTimeline(run.timeline) } satisfies PackedRun);
}

export function unpackRun(bytes: Uint8Array): ShownRun {
  const run = codec.unpack(bytes) as PackedRun;
  return { ...run, timeline: unpackTimeline(run.timeline) };
}

function packTimeline(timeline: Timeline): PackedTimeline {
  const { series, seriesIndex, atUs, sinceUs, step, causeStep } = timeline;
  const packed: PackedTimeline = {
    ...timeline,
    seriesIndex: [...seriesIndex],
    atUs: [],
    sinceUs: [],
    step: [],
    causeStep: [],
  };
  const lastStep = timeline.lanes.map(() => 0);
  seriesIndex.forEach((index, event) => {
    const { lane, fromLane } = series[index]!;
    packed.atUs.push(atUs[event]! - (atUs[event - 1] ?? 0));
    packed.sinceUs.push(atUs[event]! - sinceUs[event]!);
    packed.causeStep.push(causeStep[event]! - (fromLane < 0 ? 0 : lastStep[fromLane]!));
    packed.step.push(step[event]! - lastStep[lane]!);
    lastStep[lane] = step[event]!;
  });
  return packed;
}

function unpackTimeline(packed: PackedTimeline): Timeline {
  const seriesIndex = new Uint32Array(packed.seriesIndex);
  const { length } = seriesIndex;
  const [atUs, sinceUs] = [new Float64Array(length), new Float64Array(length)];
  const [step, causeStep] = [new Uint32Array(length), new Uint32Array(length)];
  const lastStep = packed.lanes.map(() => 0);
  let nowUs = 0;
  for (let event = 0; event < length; event++) {
    const { lane, fromLane } = packed.series[seriesIndex[event]!]!;
    atUs[event] = nowUs += packed.atUs[event]!;
    sinceUs[event] = nowUs - packed.sinceUs[event]!;
    causeStep[event] = packed.causeStep[event]! + (fromLane < 0 ? 0 : lastStep[fromLane]!);
    step[event] = lastStep[lane]! += packed.step[event]!;
  }
  return { ...packed, seriesIndex, atUs, sinceUs, step, causeStep };
}
