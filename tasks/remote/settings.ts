/** Where the cluster is, and how to authenticate. */
export interface ConnectionSettings {
  /**
   * The HTTP address of a member or of a load balancer, such as `https://orrery.example.org:7200`. Pass several, as an
   * array or separated by commas, to fail over between members.
   */
  readonly url: string | URL | readonly (string | URL)[];
  /** A token from `orrery token create`. By default it is sent only over HTTPS, or to this machine. */
  readonly token?: string | undefined;
  /** Allows `http://` addresses of other machines, on a private network or in a service mesh. Default false. */
  readonly allowPlaintext?: boolean | undefined;
  /** How long a request is retried while no member responds, 100 to 600,000 ms. Default 20,000. */
  readonly requestTimeoutMs?: number;
}

/** Validated connection settings. */
export interface Cluster {
  /** Each URL has no trailing slash, so that a path can be appended. */
  readonly urls: readonly string[];
  readonly token: string | undefined;
  readonly requestTimeoutMs: number;
  readonly remedies: Remedies;
}

/**
 * The advice in error messages. It differs between the library, which has settings, and the command line, which has
 * flags.
 */
export type Remedies = Readonly<Record<'token' | 'authority' | 'plaintext', string>>;

const LIBRARY_REMEDIES: Remedies = Object.freeze({
  token: 'create one with "orrery token create"',
  authority: "check that this process trusts the member's certificate authority",
  plaintext: 'set "allowPlaintext: true"',
});

const URLS_MAX = 64;
const DEFAULT_TIMEOUT_MS = 20_000;
const LOOPBACK = /^(localhost|127\.\d+\.\d+\.\d+|\[::1\])$/;

/**
 * Validates connection settings. Throws TypeError, whose message never quotes the token, or a URL that could contain
 * one.
 */
export function clusterOf(settings: ConnectionSettings, remedies = LIBRARY_REMEDIES): Cluster {
  const { url, token: given, allowPlaintext = false, requestTimeoutMs = DEFAULT_TIMEOUT_MS } = settings;
  if (typeof allowPlaintext !== 'boolean')
    throw new TypeError(`allowPlaintext: expected true or false, got ${typeof allowPlaintext}`);
  const token = tokenOf(given);
  const addresses: readonly unknown[] = typeof url === 'string' ? url.split(',') : [url].flat();
  if (addresses.length === 0 || addresses.length > URLS_MAX)
    throw new TypeError(`url: has ${addresses.length} addresses; pass 1 to ${URLS_MAX}`);
  const urls = addresses.map((address, index) =>
    baseUrlOf(String(address).trim(), addresses.length === 1 ? 'url' : `url[${index}]`),
  );
  const exposed = urls
    .map((one) => new URL(one))
    .find(({ protocol, hostname }) => protocol === 'http:' && !LOOPBACK.test(hostname));
  if (exposed !== undefined && token !== undefined && !allowPlaintext) {
    const remedy = `use an https:// address or, on a network that you trust, ${remedies.plaintext}`;
    throw new TypeError(`url: the token would be sent to ${exposed.host} unencrypted; ${remedy}`);
  }
  requireInRange('requestTimeoutMs', requestTimeoutMs, 100, 600_000);
  return { urls, token, requestTimeoutMs, remedies };
}

export function requireInRange(setting: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new TypeError(
    `${setting}: expected a whole number from ${min} to ${max}, got ${typeof value === 'number' ? value : typeof value}`,
  );
}

function tokenOf(given: unknown): string | undefined {
  if (given === undefined) return undefined;
  // A token that was read from a file ends with a line feed.
  if (typeof given === 'string' && /^[\x21-\x7e]{1,4096}$/.test(given.trim())) return given.trim();
  throw new TypeError('token: is empty or is not a token; pass the string that "orrery token create" printed');
}

function baseUrlOf(address: string, setting: string): string {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw new TypeError(`${setting}: is not an HTTP address; pass one such as https://orrery.example.org:7200`);
  if (url.username + url.password + url.search + url.hash !== '')
    throw new TypeError(
      `${setting}: has credentials, a query or a fragment; remove them, and pass the token as "token"`,
    );
  return url.origin + url.pathname.replace(/\/+$/, '');
}
