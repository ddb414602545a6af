import type { IncomingMessage } from 'node:http';
import { types } from 'node:util';
import { isPending } from './pending-awaits.js';

interface TestRequest {
  /** A request of `node:http`, or the result of `fetch`. */
  readonly request: { readonly destroyed?: boolean; readonly res?: IncomingMessage | null };
  /** The user's line that sent it. Undefined if a poller may have sent it. */
  readonly place: string | undefined;
}

/** The HTTP requests that the client of a test has sent outside periodic work. */
export class TestRequests {
  private readonly requests: TestRequest[] = [];

  add(request: TestRequest): void {
    this.prune();
    this.requests.push(request);
  }

  hasInFlight(): boolean {
    this.prune();
    return this.requests.length > 0;
  }

  /** The places of the requests that have no response yet. A test need not read a response's body. */
  unansweredPlaces(): readonly string[] {
    return this.requests.filter((each) => isInFlight(each) && !each.request.res).flatMap(({ place }) => place ?? []);
  }

  /** Stops at the latest request in flight, so that a call takes constant time on average. */
  private prune(): void {
    while (this.requests.length > 0 && !isInFlight(this.requests.at(-1)!)) this.requests.pop();
  }
}

function isInFlight({ request }: TestRequest): boolean {
  return types.isPromise(request) ? isPending(request) : !request.destroyed && !request.res?.complete;
}
