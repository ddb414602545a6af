/**
 * Define actors, their messages, and the plain data they exchange.
 *
 * Start with `actor`, `messages` and `t`. `Context` lists everything that a handler can do.
 *
 * @module orrery
 */
export {
  actor,
  type Actor,
  type ActorDefinition,
  type ActorSpec,
  type DeployedHost,
  type AnyActorDefinition,
  type Durable,
  type Handlers,
  type MailboxOptions,
  type OverflowPolicy,
  type Program,
  type Question,
  type Signals,
  type StopReason,
  type Supervision,
} from './actor/actor.js';
export {
  combineMessages,
  messages,
  t,
  type Infer,
  type InferFields,
  type MessageOf,
  type MessageSet,
  type Type,
  type Variants,
} from './schema/schema.js';
export type { ActorStorage, AskOptions, Context, Narrator, ReplyTo, SendOptions, Spawnable } from './actor/context.js';
export {
  actorPathOf,
  addressOf,
  isNodeId,
  nodeOf,
  type Address,
  type AnyAddress,
  type NodeId,
  type UntypedAddress,
} from './actor/address.js';
export {
  asPlain,
  copyPlain,
  findNotPlain,
  isPlain,
  type Message,
  type NotPlainData,
  type Plain,
  type PlainInput,
  type PlainObject,
  type PlainOf,
} from './schema/data.js';
export type { PreparedState } from './storage/prepared-state.js';
export { observationReader, type Declared, type Observation, type ObservedRecord } from './actor/observation.js';
export { assert, AssertionFailure } from './assert.js';
export { randomStream } from './random.js';
export {
  DiskError,
  type Calendar,
  type Disk,
  type DiskDone,
  type DiskErrorCode,
  type Random,
  type TickRules,
  type WorkPort,
  type WorkResult,
} from './ports.js';
export type { DeadLetter, DeadLetterReason } from './actor/dead-letter.js';
export type { Envelope, StepAddress } from './actor/envelope.js';
export type { TurnGuard } from './actor/turn-guard.js';
