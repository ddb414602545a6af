export const ROLES = ['monitor', 'reader', 'operator', 'admin', 'producer', 'worker', 'worker+producer'] as const;
export type Role = (typeof ROLES)[number];

/** The other roles whose permissions each role includes. */
const INCLUDED: Readonly<Record<Role, readonly Role[]>> = Object.freeze({
  monitor: [],
  reader: ['monitor'],
  operator: ['monitor', 'reader', 'producer', 'worker'],
  admin: ['monitor', 'reader', 'producer', 'worker', 'operator'],
  producer: [],
  worker: [],
  'worker+producer': ['producer', 'worker'],
});

export type NeededRole = Role | readonly Role[];

/** Every token has one of these roles, or includes one. */
export const ANY_ROLE: NeededRole = Object.freeze(['monitor', 'producer', 'worker'] as const);
export const SUBMITS_RUNS: NeededRole = Object.freeze(['operator', 'producer'] as const);
export const FOLLOWS_RUNS: NeededRole = Object.freeze(['reader', 'producer'] as const);
/** A worker resolves the services that its HTTP tasks call. */
export const RESOLVES_SERVICES: NeededRole = Object.freeze(['reader', 'worker'] as const);

/** The sender of a request. `name` is the name of its access token, or a placeholder such as `(this machine)`. */
export type Caller = {
  readonly name: string;
  readonly role: Role;
  /** If set, the role applies only within this namespace. */
  readonly namespace?: string;
};

export function includesRole(held: Role, needed: NeededRole): boolean {
  if (typeof needed !== 'string') return needed.some((role) => includesRole(held, role));
  return held === needed || INCLUDED[held].includes(needed);
}

/** Whether a request that needs this role can change the cluster. Such requests are written to the audit log. */
export function isForChanges(needed: NeededRole): boolean {
  return !includesRole('reader', needed);
}

/** For example `operator or producer`. */
export function describeRole(needed: NeededRole): string {
  return [needed].flat().join(' or ');
}
