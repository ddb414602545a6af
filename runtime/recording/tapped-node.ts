import type { ActorNode } from '../actor/actor-node.js';
import { assert } from '../assert.js';
import { deployedNode, type Deployment } from '../actor/deployed-node.js';
import type { ObservedRecord } from '../actor/observation.js';
import { DiskError, type Disk, type DiskDone, type NodePorts } from '../ports.js';
import type { DiskRequest } from '../storage/disk-script.js';
import type { StorageWrite } from '../storage/storage.js';
import type { Effect } from '../actor/effect.js';
import { Digest } from './digest.js';
import type { ReadValue, Input } from './events.js';

/**
 * Limits the cost of hashing actor state to this many 4-byte words per handler call, on average. A state under 4 KiB is
 * hashed after every call, and a 400 KiB state after about every 100th call.
 */
const STATE_WORDS_PER_TURN = 1024;

/**
 * The subject of a digest. `effects` covers everything that one handler call read, wrote and requested. `state` covers
 * an actor's state. `outputs` covers all outputs of one event.
 */
export type Digested = 'effects' | 'state' | 'outputs';

/** The real implementations of a node's I/O interfaces. */
export type Outside = Omit<NodePorts, 'disk'> & Pick<Deployment, 'findLoss'>;

/** The output-only I/O interfaces. They return no results to the node. */
export type Outlets = Omit<NodePorts, 'clock' | 'calendar' | 'random' | 'disk'>;

/**
 * Intercepts a node's I/O calls. During recording, the calls go on to the real implementations. During replay, their
 * results come from the recording.
 */
export interface Tap {
  readonly zoneDataVersion: string;
  read<T extends ReadValue>(ask: (outside: Outside) => T): T;
  output(give: (outlets: Outlets) => void): void;
  observed?(record: ObservedRecord): void;
  /** Requests a disk operation. The result arrives as a later input with the same operation number. */
  askDisk(operation: number, request: DiskRequest): void;
  /** Receives a digest. `actorPath` is '' if the digest covers the outputs of an event. */
  digested(digest: number, what: Digested, actorPath: string, isPartial: boolean): void;
}

/**
 * A node whose I/O calls are all intercepted by a `Tap`. It computes digests of the node's behaviour, which must be the
 * same during recording and replay.
 */
export class TappedNode {
  readonly actorNode: ActorNode;
  /** Set to false when the digests are no longer needed. */
  isDigesting = true;
  readonly #effects = new Digest();
  readonly #outputs = new Digest();
  readonly #state = new Digest();
  /** For each actor path, the number of handler calls until that actor's state is hashed again. */
  readonly #turnsLeft = new Map<string, number>();
  readonly #awaitingDisk = new Map<number, DiskDone<never>>();
  #diskOperations = 0;

  constructor(
    deployment: Omit<Deployment, 'ports' | 'findLoss' | 'afterTurn'>,
    private readonly tap: Tap,
  ) {
    this.actorNode = deployedNode({
      ...deployment,
      ports: { ...this.#portsThatReturnValues(), ...this.#portsThatTake(), disk: this.#disk() },
      findLoss: (incarnation) => this.#read('loss', (outside) => outside.findLoss(incarnation)),
      afterTurn: (actorPath, effects, writes) => {
        if (this.isDigesting) this.#digestTurn(actorPath, effects, writes);
      },
    });
  }

  /** Runs the node until it is idle or yields. */
  take(input: Input): void {
    this.#enter(input);
    if (!this.isDigesting) return;
    this.#outputs.add(this.#effects.finish());
    this.#outputs.add(this.actorNode.step);
    this.#finish(this.#outputs, 'outputs', '');
  }

  #enter(input: Input): void {
    const { actorNode } = this;
    switch (input[0]) {
      case 'start':
        return actorNode.start();
      case 'stop':
        return actorNode.stop();
      case 'message':
        return actorNode.receive(input[1]);
      case 'timer':
        return actorNode.timerFired(input[1]);
      case 'work':
        return actorNode.workDone(input[1], input[2]);
      case 'disk':
        return this.#diskDone(input[1], undefined, input[2]);
      case 'disk-error':
        return this.#diskDone(input[1], new DiskError(input[2], input[3]), undefined);
      case 'digest-states':
        // Clearing the map also removes the entries of actors that have terminated.
        this.#turnsLeft.clear();
        for (const actorPath of actorNode.actorPaths()) this.#digestState(actorPath);
    }
  }

  #digestTurn(actorPath: string, effects: readonly Effect[], writes: readonly StorageWrite[]): void {
    this.#effects.add(actorPath);
    for (const effect of effects) this.#effects.add(effect.kind === 'spawn' ? [effect.name, effect.params] : effect);
    this.#effects.add(writes);
    this.#finish(this.#effects, 'effects', actorPath);
    const turnsLeft = this.#turnsLeft.get(actorPath) ?? 0;
    if (turnsLeft === 0) this.#digestState(actorPath);
    else this.#turnsLeft.set(actorPath, turnsLeft - 1);
  }

  #digestState(actorPath: string): void {
    this.#state.add(this.actorNode.stateOf(actorPath));
    this.#turnsLeft.set(actorPath, Math.floor(this.#state.words / STATE_WORDS_PER_TURN));
    this.#finish(this.#state, 'state', actorPath);
  }

  #finish(digest: Digest, what: Digested, actorPath: string): void {
    const { isFull } = digest;
    this.tap.digested(digest.finish(), what, actorPath, isFull);
  }

  /**
   * Makes an I/O call that returns a value, such as reading the clock. `query` describes the call and is added to the
   * digest. If a replay makes a different call, its digest differs.
   */
  #read<T extends ReadValue>(query: unknown, ask: (outside: Outside) => T): T {
    if (this.isDigesting) this.#effects.add(query);
    return this.tap.read(ask);
  }

  #output(what: unknown, give: (outlets: Outlets) => void): void {
    if (this.isDigesting) this.#outputs.add(what);
    this.tap.output(give);
  }

  #portsThatReturnValues(): Pick<NodePorts, 'clock' | 'calendar' | 'random'> {
    return {
      clock: {
        monotonicUs: () => this.#read('now', ({ clock }) => clock.monotonicUs()),
        wallUs: () => this.#read('wall', ({ clock }) => clock.wallUs()),
      },
      calendar: {
        zoneDataVersion: this.tap.zoneDataVersion,
        nextTick: (...asked) => this.#read(asked, ({ calendar }) => calendar.nextTick(...asked)),
        findFault: (...asked) => this.#read(asked, ({ calendar }) => calendar.findFault(...asked)),
      },
      random: (name) => {
        let stream: ReturnType<NodePorts['random']> | undefined;
        return {
          uint32: () => this.#read(name, (outside) => (stream ??= outside.random(name)).uint32()),
          between: (low, high) =>
            this.#read([name, low, high], (outside) => (stream ??= outside.random(name)).between(low, high)),
        };
      },
    };
  }

  /**
   * Wraps the ports that only take output, such as timers and the network, so that each output is added to the digest.
   * Error messages are left out of the digest, because they differ between JavaScript engines.
   */
  #portsThatTake(): Outlets {
    return {
      timers: {
        set: (token, delayUs) => this.#output([token, delayUs], ({ timers }) => timers.set(token, delayUs)),
        cancel: (token) => this.#output(token, ({ timers }) => timers.cancel(token)),
      },
      network: { send: (envelope) => this.#output(envelope, ({ network }) => network.send(envelope)) },
      work: {
        start: (...asked) => this.#output(asked, ({ work }) => work.start(...asked)),
        cancel: (workId) => this.#output([workId], ({ work }) => work.cancel(workId)),
        abort: (workId) => this.#output(['abort', workId], ({ work }) => work.abort?.(workId)),
      },
      observe: (record) => {
        this.tap.observed?.(record);
        this.#output(record, (outside) => outside.observe(record));
      },
      diagnose: (failure) => {
        // The handler threw, so `afterTurn` will not run. Emit the digest here instead. If the handler does not throw
        // during a replay, the digests then differ at exactly this call.
        this.#effects.add('failed');
        if (this.isDigesting) this.#finish(this.#effects, 'effects', failure.actor);
        this.tap.output((outside) => outside.diagnose?.(failure));
      },
      warn: (...warning) => this.tap.output((outside) => outside.warn?.(...warning)),
      deadLetter: (letter) => this.#output(letter.reason, (outside) => outside.deadLetter?.(letter)),
      halted: (reason) => this.#output('halted', (outside) => outside.halted(reason)),
    };
  }

  #disk(): Disk {
    const ask = (request: DiskRequest, done: DiskDone<never>): void => {
      if (this.isDigesting) this.#outputs.add(request);
      this.#awaitingDisk.set(++this.#diskOperations, done);
      this.tap.askDisk(this.#diskOperations, request);
    };
    return {
      list: (done) => ask({ op: 'list' }, done),
      read: (file, done) => ask({ op: 'read', file }, done),
      length: (file, done) => ask({ op: 'length', file }, done),
      append: (file, bytes, done) => ask({ op: 'append', file, bytes }, done),
      sync: (file, done) => ask({ op: 'sync', file }, done),
      rename: (from, to, done) => ask({ op: 'rename', from, to }, done),
      remove: (file, done) => ask({ op: 'remove', file }, done),
      syncDirectory: (done) => ask({ op: 'syncDirectory' }, done),
    };
  }

  #diskDone(operation: number, error: DiskError | undefined, value: unknown): void {
    const done = this.#awaitingDisk.get(operation);
    assert(done !== undefined, `got a result for disk operation ${operation}, which is not pending`);
    this.#awaitingDisk.delete(operation);
    done(error, value as never);
  }
}
