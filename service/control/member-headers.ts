/* The headers by which a client tells a member's response from a proxy's. This must load without Node's APIs. */

export const MEMBER_HEADER = 'orrery-member';
/** Set if the request had no effect because this member cannot serve, although another member may. */
export const UNREADY_HEADER = 'orrery-unready';
/** Members of earlier releases do not send `MEMBER_HEADER`. They are recognised by their content security policy. */
const EARLIER_POLICY = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'";

/** Returns the value of a response header, by its name in lower case. */
export type HeaderReader = (name: string) => string | undefined;

export function isFromMember(header: HeaderReader): boolean {
  // A proxy may replace the body with a page of its own, and keep the headers.
  if (header('content-type')?.startsWith('text/html') === true) return false;
  return header(MEMBER_HEADER) !== undefined || header('content-security-policy')?.includes(EARLIER_POLICY) === true;
}
