import { createRequire } from 'node:module';
import type * as Grpc from '@grpc/grpc-js';
import type * as Library from 'etcd3';
import type { Etcd3, IOptions } from 'etcd3';
import { setTimeout } from '../../runtime/node/real-time.js';
import { withoutAddressAsServerName } from '../packaging/grpc-libraries.js';
import { loadPeer } from '../packaging/optional-peers.js';
import { requireInstalled } from '../packaging/package-files.js';
import { EtcdFailure, failureOf } from './errors.js';

export interface EtcdOptions {
  /** The `host:port` of each etcd member to use. */
  readonly endpoints: readonly string[];
  readonly user?: { readonly name: string; readonly password: string };
  /** The CA, client certificate and key, as PEM strings. */
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
}

type CallOptions = Exclude<NonNullable<IOptions['defaultCallOptions']>, (context: never) => unknown>;
type Interceptor = NonNullable<CallOptions['interceptors']>[number];
type Call = ReturnType<Parameters<Interceptor>[1]>;
type Policy = NonNullable<NonNullable<IOptions['faultHandling']>['global']>;

const CANCELLED = 1;

const LOGIN_WITHIN_MS = 5000;
const LOGIN_AGAIN_AFTER_MS = 1000;

/** An etcd3 client for one member, with the library's own retries turned off. The caller decides what to retry. */
export class EtcdClient {
  private readonly client: Etcd3;
  private login: Promise<void> | undefined;
  private token: string | undefined;
  private readonly sent = new WeakSet<object>();
  private readonly calls = new Set<Call>();

  constructor(
    { Etcd3 }: typeof Library,
    readonly endpoint: string,
    readonly options: EtcdOptions,
  ) {
    const { tls } = options;
    this.client = new Etcd3({
      hosts: endpoint,
      ...(tls === undefined ? {} : { credentials: credentialsOf(tls) }),
      faultHandling: { host: () => noRetries, global: noRetries },
      defaultCallOptions: (context) => this.callOptions(context),
      grpcOptions: GRPC_OPTIONS,
    });
  }

  async ask<T>(request: (client: Etcd3) => Promise<T>): Promise<T> {
    this.login ??= this.logIn();
    await this.login;
    return request(this.client);
  }

  /** Closes the client. Calls in flight continue. */
  close(): void {
    this.client.close();
  }

  /** Closes the client and cancels calls in flight. */
  end(): void {
    for (const call of this.calls) call.cancelWithStatus(CANCELLED, 'the store was closed');
    this.close();
  }

  /** Logs in to etcd. The etcd3 library's own login is not used, because it leaks a connection each time. */
  private async logIn(): Promise<void> {
    const { user } = this.options;
    if (user === undefined) return;
    const options = { deadline: Date.now() + LOGIN_WITHIN_MS };
    try {
      this.token = (await this.client.auth.authenticate({ name: user.name, password: user.password }, options)).token;
    } catch (thrown) {
      const failure = failureOf(thrown);
      if (failure.detail.includes('authentication is not enabled')) return;
      // Do not retry immediately: checking a password takes etcd most of a second.
      setTimeout(() => (this.login = undefined), LOGIN_AGAIN_AFTER_MS).unref();
      throw failure;
    }
  }

  private callOptions(context: object): CallOptions {
    const request = 'params' in context ? (context.params as object) : undefined;
    if (request !== undefined) {
      // etcd3 resends a request forever once the auth token has expired. Fail on the first resend instead.
      if (this.sent.has(request)) throw new EtcdFailure('unavailable', 'the etcd auth token has expired', 'member');
      this.sent.add(request);
    }
    return { interceptors: [this.intercept] };
  }

  private readonly intercept: Interceptor = (options, nextCall) => {
    const call = nextCall(options);
    const start = call.start.bind(call);
    call.start = (metadata, listener) => {
      // Makes a member without a leader fail immediately and close its streams, instead of waiting.
      metadata.set('hasleader', 'true');
      if (this.token !== undefined) metadata.set('token', this.token);
      this.calls.add(call);
      start(metadata, {
        ...listener,
        onReceiveStatus: (status) => {
          this.calls.delete(call);
          listener?.onReceiveStatus?.(status);
        },
      });
    };
    return call as ReturnType<Interceptor>;
  };
}

const GRPC_OPTIONS: NonNullable<IOptions['grpcOptions']> = {
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  // With the default of 64 KiB, one large value takes twenty round trips.
  'grpc-node.flow_control_window': 4 * 1024 * 1024,
  // Connect to the etcd members directly, ignoring proxy variables.
  'grpc.enable_http_proxy': 0,
  // Give each client its own connection. Otherwise a replacement client would reuse the failed connection.
  'grpc.use_local_subchannel_pool': 1,
  // etcd rejects pings more frequent than every five seconds.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 3000,
  channelFactoryOverride: openChannel,
};

/** Opens a gRPC channel, using the same copy of the gRPC library as etcd3 does. */
function openChannel(
  address: string,
  credentials: Grpc.ChannelCredentials,
  options: Grpc.ChannelOptions,
): Grpc.Channel {
  const etcd3File = requireInstalled.resolve('etcd3');
  const { Channel } = createRequire(etcd3File)('@grpc/grpc-js') as typeof Grpc;
  return new Channel(address, withoutAddressAsServerName(credentials), options);
}

function credentialsOf({ ca, cert, key }: NonNullable<EtcdOptions['tls']>): NonNullable<IOptions['credentials']> {
  return {
    rootCertificate: Buffer.from(ca),
    ...(cert === undefined ? {} : { certChain: Buffer.from(cert) }),
    ...(key === undefined ? {} : { privateKey: Buffer.from(key) }),
  };
}

const noRetries = {
  execute: async (run: (context: { signal: AbortSignal }) => unknown) => run({ signal: new AbortController().signal }),
} as unknown as Policy;

/** Loads the etcd3 library on demand, because only the etcd coordinator needs it. */
export function loadEtcd3(): typeof Library {
  return loadPeer<typeof Library>('etcd3', 'the etcd coordinator', ['Etcd3']);
}
