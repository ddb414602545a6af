import type { AnyActorDefinition } from './actor.js';
import type { AnyAddress } from './address.js';
import type { Message, Plain } from '../schema/data.js';
import type { Observation } from './observation.js';

/** An effect that a handler requested through its context. It is applied after the handler returns. */
export type Effect =
  | {
      readonly kind: 'send';
      readonly to: AnyAddress;
      readonly toIncarnation: number;
      readonly correlation: number;
      readonly message: Message;
      readonly beforeDurable: boolean;
    }
  | {
      readonly kind: 'ask';
      readonly to: AnyAddress;
      readonly questionId: number;
      readonly timeoutMs: number;
      readonly tag: Plain;
      readonly message: Message;
    }
  | { readonly kind: 'set-timer'; readonly name: string; readonly delayMs: number; readonly message: Message }
  | { readonly kind: 'cancel-timer'; readonly name: string }
  | { readonly kind: 'spawn'; readonly name: string; readonly definition: AnyActorDefinition; readonly params: Plain }
  | StopEffect
  | { readonly kind: 'watch' | 'unwatch'; readonly actor: AnyAddress }
  | { readonly kind: 'stash' }
  | { readonly kind: 'unstash' }
  | { readonly kind: 'prepare-snapshot'; readonly value: Plain }
  | { readonly kind: 'observe'; readonly observation: Observation; readonly beforeDurable: boolean }
  | { readonly kind: 'narrate'; readonly narration: Observation }
  | {
      readonly kind: 'start-work';
      readonly workId: number;
      readonly workKind: string;
      readonly input: Plain;
      readonly tag: Plain;
    }
  | { readonly kind: 'cancel-work' | 'abort-work'; readonly workId: number };

/** A request to stop an actor. It is applied after all other effects of the same handler call. */
export interface StopEffect {
  readonly kind: 'stop';
  readonly actor: AnyAddress;
}
