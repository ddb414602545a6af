import type { NodeId } from '../../../runtime/actor/address.js';
import { asPlain, type Plain } from '../../../runtime/schema/data.js';
import type { NodePorts, Random } from '../../../runtime/ports.js';

export type EffectKind = 'turn' | 'message' | 'observation' | 'draw' | 'disk' | 'timer' | 'work' | 'output';

/** One action of a node, reported as it happens. Effects are used to compare two runs of a seed. */
export interface Effect {
  readonly kind: EffectKind;
  readonly node: NodeId;
  /** The step that caused the effect, or during which it occurred. */
  readonly step: number;
  readonly atUs: number;
  /**
   * What the effect applies to. Depending on `kind`, this is the actor and its input, the receiver and message type,
   * the random stream, or the file.
   */
  readonly subject: string;
  readonly value: Plain;
}

/** Called synchronously, so that a stack trace shows the code that caused the effect. */
export type EffectListener = (effect: Effect) => void;

/** A node's current step and time, read for each effect. */
export interface NodePosition {
  readonly node: NodeId;
  stepNow(): number;
  nowUs(): number;
}

/** Wraps a node's I/O interfaces so that they report their output to a listener. */
export function listenedPorts(ports: NodePorts, where: NodePosition, listener: EffectListener): NodePorts {
  const report = (kind: EffectKind, subject: string, value: Plain, step = where.stepNow()): void =>
    listener({ kind, node: where.node, step, atUs: where.nowUs(), subject, value });
  return {
    ...ports,
    timers: {
      set(token, delayUs) {
        report('timer', `timer ${token}`, delayUs);
        ports.timers.set(token, delayUs);
      },
      cancel: (token) => ports.timers.cancel(token),
    },
    network: {
      send(envelope) {
        const { to, message, causeStep } = envelope;
        report('message', `${message.type} to ${to}`, asPlain(message), causeStep);
        ports.network.send(envelope);
      },
    },
    work: {
      ...ports.work,
      start(workId, kind, input) {
        report('work', kind, input);
        ports.work.start(workId, kind, input);
      },
    },
    random: (name) => listenedRandom(ports.random(name), (value) => report('draw', name, value)),
    observe(record) {
      const who = record.actor === '' ? '' : `${record.actor}: `;
      report('observation', `${who}${record.observation.type}`, record.observation, record.step);
      ports.observe(record);
    },
  };
}

function listenedRandom(random: Random, report: (value: number) => void): Random {
  const recorded = (value: number): number => {
    report(value);
    return value;
  };
  return {
    uint32: () => recorded(random.uint32()),
    between: (low, high) => recorded(random.between(low, high)),
  };
}
