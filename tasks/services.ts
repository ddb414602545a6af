import { setMaxListeners } from 'node:events';
import { abortingOnClose } from '../runtime/node/requests/signals.js';
import { sleep as wait, type VirtualTime } from '../runtime/node/real-time.js';
import { DEFAULT_TTL_MS, type ServiceInstance } from '../scheduler/requests/index.js';
import { checkOf, keepRenewing, watchInstances } from '../service/client/service-instances.js';
import { sendRequest, type SubmittingClient } from './requests.js';
import { SchedulerUnavailable } from './errors.js';
import { inCleanContextOn } from '../service/process/async-context.js';

/** An instance of a service. The service name and the instance name may contain letters, digits and `. _ -`. */
export interface InstanceOptions {
  readonly service: string;
  readonly instance: string;
  /** The instance's origin, such as `http://billing-1.example.org:8080`. */
  readonly url: string;
  /** The instance is removed if it goes this long without a renewal. 1,000 to 3,600,000 ms. Default 30,000. */
  readonly ttlMs?: number;
  /** Returns how many requests the instance is serving, 0 to 1,000,000. Called on each registration renewal. */
  readonly load?: () => number;
  /**
   * A health check: a GET of `path` must return 2xx. The node's `executors.http.allow` must include the instance. By
   * default the check runs every 5,000 ms with a timeout of 2,000 ms, and the instance is unhealthy after 2 consecutive
   * failures.
   */
  readonly check?: {
    readonly path: string;
    readonly everyMs?: number;
    readonly timeoutMs?: number;
    readonly failures?: number;
  };
  /** Called when renewing the registration fails. Renewals continue. By default, emits a process warning. */
  readonly onError?: (error: Error) => void;
}

/** How to choose an instance. `balance` defaults to `hash` if `hashKey` is set, and otherwise to `round-robin`. */
export interface ChoiceOptions {
  readonly balance?: 'round-robin' | 'least-loaded' | 'hash';
  /** The same key picks the same instance on every node until the healthy instances change. Up to 256 characters. */
  readonly hashKey?: string;
}

/** While the cluster is unavailable, `watch` pauses this long between requests. */
const WATCH_AGAIN_MS = 1_000;
/** At shutdown, how long to wait for this process's instances to be deregistered. */
const LEAVE_MS = 2_000;

/** The cluster's service registry. Every method can reject with `TaskRejected` or `SchedulerUnavailable`. */
export class Services {
  /** The instances that this process keeps renewing, by `service/instance`. */
  readonly #kept = new Map<string, { readonly service: string; readonly instance: string; stop(): Promise<void> }>();
  readonly #closing = new AbortController();

  /** @internal */
  constructor(
    private readonly client: () => SubmittingClient,
    private readonly time?: VirtualTime,
  ) {
    setMaxListeners(0, this.#closing.signal);
  }

  /** Registers an instance, and renews it until it is deregistered or the scheduler is closed. */
  async register(options: InstanceOptions): Promise<void> {
    const { load = () => 0, check = {}, ttlMs = DEFAULT_TTL_MS, onError = warn, ...rest } = options;
    const { service, instance } = rest;
    const client = this.client();
    const renew = async (): Promise<void> => {
      const registration = { ...rest, ttlMs, load: Math.round(load()), ...checkOf(check) };
      await sendRequest(client, { type: 'register-instance', registration }, 'instance-registered');
    };
    const key = `${service}/${instance}`;
    // An earlier registration of this instance stops first, so that its renewals cannot overwrite this one.
    const registered = inCleanContextOn(this.time, () => Promise.resolve(this.#kept.get(key)?.stop()).then(renew));
    // Renewals start only if the registration succeeds. `stop` is stored before that, so a call of `deregister` that
    // comes meanwhile waits for the registration.
    const stopping = new AbortController();
    const renewing = registered.then(
      () => inCleanContextOn(this.time, () => keepRenewing(ttlMs, stopping.signal, renew, onError)),
      () => undefined,
    );
    const stop = (): Promise<void> => {
      stopping.abort();
      return renewing;
    };
    this.#kept.set(key, { service, instance, stop });
    await registered;
  }

  /** Removes an instance immediately. The instance reappears if another process keeps renewing its registration. */
  async deregister(service: string, instance: string): Promise<void> {
    await this.#deregister(this.client(), service, instance);
  }

  /** Lists the instances of one service or of all services, including unhealthy ones. */
  async list(service?: string): Promise<readonly ServiceInstance[]> {
    const request = { type: 'instances', ...(service === undefined ? {} : { service }) } as const;
    return (await sendRequest(this.client(), request, 'instances')).instances;
  }

  /** Chooses a healthy instance. Undefined if there is none. */
  async choose(service: string, options: ChoiceOptions = {}): Promise<ServiceInstance | undefined> {
    const request = { ...options, type: 'choose-instance', service } as const;
    return (await sendRequest(this.client(), request, 'instance-chosen')).chosen ?? undefined;
  }

  /**
   * Yields a service's instances now and after every change. Changes in quick succession may be combined. The iteration
   * continues through outages, and ends when `signal` aborts or the scheduler is closed.
   */
  watch(
    service: string,
    { signal }: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<readonly ServiceInstance[], void> {
    const client = this.client();
    const pauseIfUnavailable = (error: unknown): Promise<undefined> => {
      if (!(error instanceof SchedulerUnavailable)) throw error;
      return wait(WATCH_AGAIN_MS, undefined, { ref: false });
    };
    const closed = new AbortController();
    const changes = watchInstances(
      (unlike) => sendRequest(client, { type: 'instances', service, unlike }, 'instances').catch(pauseIfUnavailable),
      AbortSignal.any([closed.signal, this.#closing.signal, ...(signal === undefined ? [] : [signal])]),
    );
    return abortingOnClose(changes, closed);
  }

  /**
   * Deregisters this process's instances. If that takes too long, they expire after their TTL.
   * @internal
   */
  async close(client: SubmittingClient): Promise<void> {
    this.#closing.abort();
    const leaving = [...this.#kept.values()].map(({ service, instance }) =>
      this.#deregister(client, service, instance),
    );
    await Promise.race([Promise.allSettled(leaving), wait(LEAVE_MS, undefined, { ref: false })]);
  }

  async #deregister(client: SubmittingClient, service: string, instance: string): Promise<void> {
    const key = `${service}/${instance}`;
    const kept = this.#kept.get(key);
    this.#kept.delete(key);
    // Stop renewing first, or a late renewal would register the instance again.
    await kept?.stop();
    await sendRequest(client, { type: 'deregister-instance', service, instance }, 'instance-deregistered');
  }
}

function warn(error: Error): void {
  process.emitWarning(`could not renew a service instance: ${error.message}`);
}
