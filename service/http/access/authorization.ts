import type { IncomingHttpHeaders } from 'node:http';
import { findInsecurity } from '../../../runtime/node/index.js';
import { plainText, roleFor, type Reply, type Route } from '../route.js';
import { describeRole, includesRole, type Caller } from '../../client/roles.js';
import { LINES_TYPE } from '../../control/wire.js';
import type { Tokens } from './tokens.js';

export type AccessRules = {
  readonly host: string;
  /** The accepted tokens. If undefined, only local clients are served. */
  readonly tokens?: Pick<Tokens, 'callerOf'> | undefined;
  /** Whether local clients may make changes when no tokens are configured. */
  readonly changes: boolean;
};

const NO_TOKEN = 'a token is needed; send "authorization: Bearer TOKEN", or use the token as the password';
const WRONG_TOKEN = 'this token is unknown or has expired; run "orrery token list" on the node to see its tokens';

/** The media types allowed for requests that make changes. An HTML form cannot send them, which prevents CSRF. */
const CHANGING_TYPES: ReadonlySet<string> = new Set(['application/json', 'application/yaml', LINES_TYPE]);

/** Authenticates a request. Returns the caller, or a 401 or 403 response. */
export function identify(
  { host, tokens, changes }: AccessRules,
  { authorization, host: asked }: IncomingHttpHeaders,
): Caller | Reply {
  if (tokens !== undefined) {
    const caller = tokens.callerOf(tokenIn(authorization));
    if (caller !== undefined) return caller;
    const reply = plainText(401, authorization === undefined ? NO_TOKEN : WRONG_TOKEN);
    return { ...reply, headers: { 'www-authenticate': 'Basic realm="orrery", charset="UTF-8"' } };
  }
  if (!isOfThisMachine(host)) {
    return plainText(
      403,
      'only /health/live and /health/ready are served without tokens; configure "http.tokens" to enable the rest',
    );
  }
  // Check the Host header, to prevent DNS rebinding attacks from other sites.
  if (isOfThisMachine(hostNameIn(asked))) return { name: '(this machine)', role: changes ? 'operator' : 'reader' };
  return plainText(
    403,
    'without tokens, the Host header must be a loopback address such as 127.0.0.1; to use another Host, for example behind a proxy, configure "http.tokens"',
  );
}

/** Returns an error response if the caller may not use the route, and otherwise undefined. */
export function refusalOf(
  { tokens }: AccessRules,
  route: Pick<Route, 'purpose' | 'role'>,
  { name, role }: Caller,
  headers: IncomingHttpHeaders,
): Reply | undefined {
  const needed = roleFor(route);
  if (includesRole(role, needed)) return route.purpose === 'change' ? checkCsrf(headers) : undefined;
  const held =
    tokens === undefined ? 'a token that has it; configure "http.tokens"' : `the token ${name} has the role ${role}`;
  return plainText(403, `this needs the role ${describeRole(needed)}, and ${held}`);
}

/** CSRF protection: rejects requests that another website makes through the user's browser. */
function checkCsrf(headers: IncomingHttpHeaders): Reply | undefined {
  const crossOrigin = findCrossOrigin(headers);
  if (crossOrigin !== undefined) return plainText(403, `cross-origin changes are not allowed: ${crossOrigin}`);
  const { 'content-type': type, 'content-length': length, 'transfer-encoding': encoding } = headers;
  // A request without a body needs no content type. A form submission always has one.
  const hasBody = encoding !== undefined || Number(length ?? 0) > 0;
  if (type === undefined && !hasBody) return undefined;
  const [mediaType = ''] = (type ?? '').split(';', 1);
  if (CHANGING_TYPES.has(mediaType.trim().toLowerCase())) return undefined;
  return plainText(415, `the content-type of a change must be ${[...CHANGING_TYPES].join(' or ')}`);
}

/**
 * Returns why a request counts as cross-origin, if it does. Another site cannot forge the headers that are read here.
 */
function findCrossOrigin(headers: IncomingHttpHeaders): string | undefined {
  const { origin, host = '', 'sec-fetch-site': site, 'x-forwarded-host': forwarded = '' } = headers;
  // Trust the browser's Sec-Fetch-Site header first. A reverse proxy may have replaced the public address in the Host
  // header.
  if (site === 'same-origin') return undefined;
  if (site !== undefined && site !== 'none') return `the browser sent "Sec-Fetch-Site: ${String(site)}"`;
  // Browsers send Sec-Fetch-Site only over HTTPS and to localhost.
  const [publicHost = ''] = String(forwarded).split(',', 1);
  if (origin === undefined || [host, publicHost.trim()].some((one) => isHostOf(origin, one))) return undefined;
  return `Origin is ${origin}, but Host is ${host}; a reverse proxy must pass the browser's host and port in Host or X-Forwarded-Host`;
}

function isHostOf(origin: string, host: string): boolean {
  if (!URL.canParse(origin)) return false;
  const expected = new URL(origin);
  const given = `${expected.protocol}//${host}`;
  return host !== '' && URL.canParse(given) && new URL(given).host === expected.host;
}

/** Reads a bearer token, or the password of basic authentication, which browsers use. The user name is ignored. */
export function tokenIn(authorization = ''): string {
  const [, scheme = '', text = ''] = /^(\w+) +(\S+)$/.exec(authorization) ?? [];
  if (scheme.toLowerCase() === 'bearer') return text;
  if (scheme.toLowerCase() !== 'basic') return '';
  const pair = Buffer.from(text, 'base64').toString('utf8');
  return pair.slice(pair.indexOf(':') + 1);
}

function hostNameIn(host = ''): string {
  const address = `http://${host}`;
  return URL.canParse(address) ? new URL(address).hostname.replace(/^\[|\]$/g, '') : '';
}

function isOfThisMachine(host: string): boolean {
  return findInsecurity([host], undefined, false) === undefined;
}
