import { join } from 'node:path';
import { YIELDS_AFTER_TURNS, type ActorNode } from '../../actor/actor-node.js';
import type { Plain } from '../../schema/data.js';
import type { Deployment, NodeEntrance } from '../../actor/deployed-node.js';
import type { Envelope } from '../../actor/envelope.js';
import type { ObservedRecord } from '../../actor/observation.js';
import type { WorkResult } from '../../ports.js';
import type { ReadValue, Input, IncarnationHeader, Reading } from '../../recording/events.js';
import { TappedNode, type Outside } from '../../recording/tapped-node.js';
import { requestOf } from '../../storage/disk-script.js';
import { NodeSetupError } from '../setup-error.js';
import { RecordingWriter } from './recording-writer.js';
import { FIRST_LINE, frameOf, RECORDING_FOLDER, type Outcome } from './recording-format.js';

/** Options for recording all of a node's inputs, so that `orrery recording` can replay them. */
export interface RecordingOptions {
  /**
   * The size limit for all recordings in the data directory. When it is reached, recording stops and the node keeps
   * running.
   */
  readonly maxBytes: number;
  /**
   * Plain data to store in the recording. During a replay, it is passed to the `Program` function that creates the
   * actors. Default null.
   */
  readonly program?: Plain;
}

/**
 * Emitted when recording stops because of the size limit or a write error. The recording up to that point is usable.
 */
export interface RecordingEnded {
  readonly type: 'recording-ended';
  readonly reason: string;
}

interface RecordingHost {
  readonly cluster: string;
  readonly dataDirectory: string;
  event?(event: RecordingEnded): void;
}

/** Every actor's state is hashed at least this often, even if the state is large and the actor handles few messages. */
const ALL_STATES_EVERY_US = 30_000_000;

/**
 * Runs a node and records its inputs. The recorder writes each input to the file before it releases the resulting
 * outputs. So even if the process is killed, the recording covers everything that other processes have seen.
 */
export class Recorder implements NodeEntrance {
  readonly #node: TappedNode;
  readonly #outside: Outside;
  #writer: RecordingWriter | undefined;
  #readings: Reading[] = [];
  #digests: number[] = [];
  #observed: ObservedRecord[] = [];
  readonly #held: ((outside: Outside) => void)[] = [];
  #released = 0;
  #allStatesAtUs: number;

  /** Throws NodeSetupError if `maxBytes` is invalid. */
  constructor(
    { ports, findLoss, ...deployment }: Deployment,
    { maxBytes, program = null }: RecordingOptions,
    private readonly host: RecordingHost,
  ) {
    if (!Number.isSafeInteger(maxBytes) || maxBytes < 1) {
      throw new NodeSetupError(`recording.maxBytes must be a positive integer, got ${maxBytes}`);
    }
    const { zoneDataVersion } = ports.calendar;
    this.#outside = { ...ports, findLoss };
    this.#node = new TappedNode(deployment, {
      zoneDataVersion,
      read: (ask) => this.#read(ask),
      output: (give) => this.#held.push(give),
      observed: (record) => this.#observed.push(record),
      digested: (digest) => this.#digests.push(digest),
      askDisk: (operation, request) =>
        this.#held.push(() =>
          requestOf(ports.disk, request, (error, value) =>
            this.#take(error ? ['disk-error', operation, error.code, error.message] : ['disk', operation, value]),
          ),
        ),
    });
    const { node, isolation, stepsBefore, lamport, idTag, actors, yieldsAfterTurns = YIELDS_AFTER_TURNS } = deployment;
    const header: IncarnationHeader = {
      node,
      isolation,
      stepsBefore,
      lamport,
      idTag,
      actors: actors.map(({ definition: _, ...spec }) => spec),
      cluster: host.cluster,
      program,
      yieldsAfterTurns,
      zoneDataVersion,
      monotonicUs: ports.clock.monotonicUs(),
      wallUs: ports.clock.wallUs(),
    };
    this.#allStatesAtUs = header.monotonicUs;
    this.#writer = new RecordingWriter(join(host.dataDirectory, RECORDING_FOLDER), maxBytes);
    this.#attempt((writer) => writer.write([Buffer.from(FIRST_LINE), ...frameOf(header)]));
  }

  get actorNode(): ActorNode {
    return this.#node.actorNode;
  }

  start(): void {
    this.#take(['start']);
  }
  receive(envelope: Envelope): void {
    this.#take(['message', envelope]);
  }
  timerFired(token: number): void {
    this.#take(['timer', token]);
  }
  workDone(workId: number, result: WorkResult): void {
    this.#take(['work', workId, result]);
  }
  stop(): void {
    this.#allStatesAtUs = -Infinity;
    this.#take(['stop']);
  }

  close(): void {
    this.#node.isDigesting = false;
    this.#writer?.close();
    this.#writer = undefined;
  }

  #take(input: Input): void {
    const atUs = this.#outside.clock.monotonicUs();
    if (this.#writer !== undefined && atUs - this.#allStatesAtUs >= ALL_STATES_EVERY_US) {
      this.#allStatesAtUs = atUs;
      this.#record(['digest-states'], atUs);
    }
    this.#record(input, atUs);
    // Now that the input is recorded, release the outputs that it caused. An output can trigger a nested call of
    // `#take`. The position `#released` is shared with that call, so the outputs still leave in order.
    while (this.#released < this.#held.length) this.#held[this.#released++]!(this.#outside);
    this.#held.length = this.#released = 0;
  }

  #record(input: Input, atUs: number): void {
    // An actor may mutate its input, so the input is encoded first.
    const given = this.#attempt(() => frameOf(input)) ?? [];
    this.#readings = [];
    this.#digests = [];
    this.#observed = [];
    this.#node.take(input);
    const outcome: Outcome = [atUs, this.#readings, this.#digests, this.#observed, this.actorNode.lamport];
    this.#attempt((writer) => writer.write([...given, ...frameOf(outcome)]));
  }

  #read<T extends ReadValue>(ask: (outside: Outside) => T): T {
    try {
      const reading = ask(this.#outside);
      this.#readings.push(reading);
      return reading;
    } catch (error) {
      this.#readings.push({ thrown: (error as Error).message });
      throw error;
    }
  }

  /** Runs `act` on the writer. If that fails, the recording ends but the node keeps running. */
  #attempt<T>(act: (writer: RecordingWriter) => T): T | undefined {
    try {
      return this.#writer && act(this.#writer);
    } catch (error) {
      this.close();
      this.#held.push(() => this.host.event?.({ type: 'recording-ended', reason: (error as Error).message }));
      return undefined;
    }
  }
}
