/* The headers by which a client tells a member's response from a proxy's. This must load without Node's APIs. */

export const MEMBER_HEADER = 'orrery-member';
/** Set if the request had no effect because this member cannot serve, although another member may. */
export const UNREADY_HEADER = 'orrery-unready';

/** Returns the value of a response header, by its name in lower case. */
export type HeaderReader = (name: string) => string | undefined;

export function isFromMember(header: HeaderReader): boolean {
  // A proxy may replace the body with a page of its own, and keep the headers.
  if (header('content-type')?.startsWith('text/html') === true) return false;
  return header(MEMBER_HEADER) !== undefined;
}
