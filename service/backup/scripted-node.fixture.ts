import type { Message } from '../../runtime/schema/data.js';

type Receive = (questionId: number, message: Message) => void;

/** A node without actors. A test sends the messages of the store's watch, and `respond` answers other requests. */
export class ScriptedNode {
  readonly deadLetterCounts = new Map<string, number>();
  /** How many watches have been requested. */
  watchCount = 0;
  /** Returns undefined to leave a request unanswered. */
  respond: (request: Message) => Message | undefined = () => undefined;
  #watcher: Receive | undefined;
  #lastId = 0;

  get isWatched(): boolean {
    return this.#watcher !== undefined;
  }

  connect(receive: Receive): { ask(actor: string, request: Message): number; close(): void } {
    return {
      ask: (_actor, request) => {
        const id = ++this.#lastId;
        if (request.type === 'follow-changes') [this.#watcher, this.watchCount] = [receive, this.watchCount + 1];
        const response = this.respond(request);
        if (response !== undefined) queueMicrotask(() => receive(id, response));
        return id;
      },
      close: () => {
        if (this.#watcher === receive) this.#watcher = undefined;
      },
    };
  }

  /** Sends a message to the newest watch. */
  notify(type: 'watch-started' | 'watch-events' | 'watch-ended', fields: object = {}): void {
    this.#watcher!(0, { type, revision: 1, events: [], error: 'compacted', ...fields } as Message);
  }
}
