import type { AnyActorDefinition, Durable } from '../../../runtime/actor/actor.js';
import { append } from '../../../runtime/collections/lists.js';
import { snapshotOf } from './snapshot.js';

/** Where an actor's state came from when it started. `save` is the state of its last `context.save`. */
export interface ActorStart<Stored = unknown> {
  readonly by: 'recover' | 'init' | 'save';
  /** The source text of `recover` or `init`, used to locate it in the bundle. */
  readonly code?: string;
  /** The data that `recover` got. */
  readonly stored?: Stored;
}

/** The runtime restores a saved state without calling any function of the actor. */
const FROM_SAVE: ActorStart = Object.freeze({ by: 'save' });

/** The time from one start of a node to the next. */
interface Incarnation {
  readonly roots: readonly string[];
  /** By actor, in order. `afterStep` is 0 before the first handler call of the incarnation. */
  readonly starts: Map<string, { readonly start: ActorStart; readonly afterStep: number }[]>;
  lastStep: number;
}

/** Records the calls of `init` and `recover`, which are not handlers and therefore have no step. */
export class StartLog {
  private readonly current = new Map<string, Incarnation>();
  /** By node, one for each of its `node-started` observations. */
  private readonly started = new Map<string, Incarnation[]>();

  /** Call this when a node's program is called. The node may crash again before it has started. */
  nodeBoots(node: string, roots: readonly string[]): void {
    this.current.set(node, { roots, starts: new Map(), lastStep: 0 });
  }

  nodeStarted(node: string): void {
    const incarnation = this.current.get(node);
    if (incarnation !== undefined) append(this.started, node, incarnation);
  }

  stepTaken(node: string, step: number): void {
    const incarnation = this.current.get(node);
    if (incarnation !== undefined) incarnation.lastStep = step;
  }

  /** Wraps the `init` and `recover` of one actor. Its behaviour does not change. */
  watched(definition: AnyActorDefinition, node: string, actor: string): AnyActorDefinition {
    const { init, recover } = definition;
    const log = (start: ActorStart): void => {
      const incarnation = this.current.get(node);
      if (incarnation !== undefined) append(incarnation.starts, actor, { start, afterStep: incarnation.lastStep });
    };
    return {
      ...definition,
      init: (params) => (log({ by: 'init', code: String(init) }), init.call(definition, params)),
      ...(recover && {
        recover(durable, params) {
          log({ by: 'recover', code: String(recover), stored: contentsOf(durable) });
          return recover.call(definition, durable, params);
        },
      }),
    };
  }

  /** The start of each root actor at the nth start of a node, counted from 0. */
  atNodeStart(node: string, nth: number): ReadonlyMap<string, ActorStart> {
    const { roots = [], starts } = this.started.get(node)?.[nth] ?? {};
    return new Map(
      roots.map((actor) => [actor, starts?.get(actor)?.find(({ afterStep }) => afterStep === 0)?.start ?? FROM_SAVE]),
    );
  }

  /**
   * The last start of an actor between two steps of the nth incarnation of its node.
   * @param fromStep The actor's previous step, or 0 if it has had none in this incarnation.
   */
  between(node: string, nth: number, actor: string, fromStep: number, untilStep: number): ActorStart {
    const starts = this.started.get(node)?.[nth]?.starts.get(actor);
    return starts?.findLast(({ afterStep }) => afterStep >= fromStep && afterStep < untilStep)?.start ?? FROM_SAVE;
  }
}

/** Leaves out a log and a snapshot that the actor does not use. */
function contentsOf({ cells, log, snapshot }: Durable): unknown {
  return snapshotOf({ cells, ...(log.entries.length > 0 && { log }), ...(snapshot !== undefined && { snapshot }) });
}
