// Chooses the headers of a request to a sink that are compared, and removes their secrets.
//
// The rule: every header counts. The exceptions describe the transfer or repeat the body, and do not change what the service does.
import { Buffer } from 'node:buffer';
import { hash } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';

const NOT_COMPARED = new RegExp(
  [
    '^(connection|keep-alive|te|expect|via|forwarded|(transfer|accept)-encoding|content-length)$|^x-forwarded-',
    // Tracing and metrics
    'trace|baggage|telemetry|\\b(b3|span(id)?|datadog|newrelic|instana|sw8|ot|correlation)\\b',
    // Times and retries
    '\\b(date|time|timestamp|timeout|deadline|retry|retries|attempts?)\\b|^amz-sdk-',
    // Checksums of the body
    'digest|checksum|content-(md5|sha)',
  ].join('|'),
);
const SECRET_NAME = /^(?!.*idempoten).*(auth|token|key|secret|pass|pwd|sig|mac\b|cookie|cred|session|jwt|bearer)/;
const SECRET_VALUE = /^(bearer|basic|token) |eyJ/i;
const JWT = /eyJ[\w-]+\.(eyJ[\w-]+)\.[\w-]*/;
/** These claims say when a token was made, and not for whom. */
const ISSUANCE = /("(?:iat|exp|nbf|jti)":)\s*(?:[\d.]+|"[^"]*")/g;
/** One part of a credential, such as the key id in `Credential=id/20250115, Signature=5d67`. */
const PART = /[^\s,;:&]+/g;

export function comparedHeaders(headers: IncomingHttpHeaders): Readonly<Record<string, string>> {
  const compared = Object.entries(headers).filter(([name]) => !NOT_COMPARED.test(name));
  return Object.fromEntries(compared.map(([name, value]) => [name, withoutSecret(name, String(value))]));
}

/**
 * Replaces each part of a credential by a digest, so that the account is still compared if a signature varies. A JWT becomes its
 * claims, which grant nothing without the signature.
 */
function withoutSecret(name: string, value: string): string {
  if (!SECRET_NAME.test(name) && !SECRET_VALUE.test(value)) return value;
  const claims = JWT.exec(value)?.[1];
  if (claims !== undefined && !name.includes('cookie'))
    return Buffer.from(claims, 'base64url').toString().replace(ISSUANCE, '$1null');
  return value.replace(PART, (part) => `secret0${hash('sha256', part).slice(0, 6)}`);
}
