import { readServiceUrl, type AttemptResult, type Balanced, type WorkInput } from '../../../scheduler/model/index.js';
import { chooseInstance, instancesIn, type Balancer } from '../../../scheduler/discovery/index.js';
import type { ServiceInstance } from '../../../scheduler/requests/index.js';
import { thrownText } from '../../process/user-code.js';
import type { Beat } from '../progress.js';
import type { Executor, RunningWork } from '../executor.js';
import type { RunningNode } from '../../../runtime/node/index.js';
import { instancesPrefix } from '../../../scheduler/store/index.js';
import { readCoordinator } from '../../client/node-queries.js';

/** Resolves to undefined if the service registry does not respond. */
export type InstanceFinder = (service: string) => Promise<readonly ServiceInstance[] | undefined>;

const NO_RESPONSE = 'the service registry did not respond';

/** Resolves `service://NAME` to an instance's address and delegates to `requests`, which checks the allow list. */
export class ServiceExecutor implements Executor {
  readonly #balancer: Balancer = new Map();
  readonly #inFlight = new Map<string, number>();

  constructor(
    private readonly requests: Executor,
    private readonly find: InstanceFinder,
  ) {}

  run(input: WorkInput, done: (result: AttemptResult) => void, beat: Beat): RunningWork {
    const { executor } = input;
    const named = executor.kind === 'http' ? readServiceUrl(executor.url) : undefined;
    if (named === undefined || executor.kind !== 'http') return this.requests.run(input, done, beat);
    let request: RunningWork | undefined;
    const over = new AbortController();
    const end = (result: AttemptResult): void => {
      if (over.signal.aborted) return;
      over.abort();
      done(result);
    };
    const refuse = (reason: string): void =>
      end({ ok: false, error: `not sent: ${reason}`, mayHaveHappened: false, classes: ['NoInstance'] });
    const start = (instances: readonly ServiceInstance[] | undefined): void => {
      if (instances === undefined || over.signal.aborted) return refuse(NO_RESPONSE);
      const choice = executor.balance === 'hash' ? { hashKey: executor.hashKey ?? input.executionId } : executor;
      const origin = this.#take(instances, choice, over.signal);
      if (origin === undefined) return refuse(`${named.service} has no healthy instance; see "orrery service list"`);
      request = this.requests.run({ ...input, executor: { ...executor, url: origin + named.path } }, end, beat);
    };
    this.find(named.service)
      .then(start)
      .catch((error: unknown) => refuse(thrownText(error)));
    const stop = (how: 'cancel' | 'kill') => (): void => {
      over.abort();
      request?.[how]();
    };
    return {
      cancel: stop('cancel'),
      kill: stop('kill'),
      expire: (reason) => (request ? request.expire(reason) : refuse(NO_RESPONSE)),
    };
  }

  /** Chooses an instance and returns its address. The request adds to its load until the signal `over` aborts. */
  #take(instances: readonly ServiceInstance[], choice: Balanced, over: AbortSignal): string | undefined {
    const url = chooseInstance(this.#balancer, instances, choice, (one) => this.#inFlight.get(one.url) ?? 0)?.url;
    if (url === undefined) return undefined;
    this.#count(url, 1);
    over.addEventListener('abort', () => this.#count(url, -1));
    return url;
  }

  #count(url: string, change: 1 | -1): void {
    const count = (this.#inFlight.get(url) ?? 0) + change;
    if (count > 0) this.#inFlight.set(url, count);
    else this.#inFlight.delete(url);
  }
}

/** Looks up instances in the service registry. Lookups wait until `started` provides the running node. */
export function instanceFinder(): { readonly find: InstanceFinder; started(node: RunningNode): void } {
  let started: (node: RunningNode) => void = () => undefined;
  const node = new Promise<RunningNode>((resolve) => (started = resolve));
  return {
    started,
    async find(service) {
      const [read] = await readCoordinator(await node, [{ kind: 'range', prefix: instancesPrefix(service), limit: 0 }]);
      return read?.kind === 'range' ? instancesIn(read.found) : undefined;
    },
  };
}
