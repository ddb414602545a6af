/*
 * The nodes of a cluster share one version, which decides the formats that they may store and send. Each release has one
 * version, and a node uses its formats only after the whole cluster has reached it. docs/formats.md lists the formats.
 */

/** The version of the last release. The scheduler's actors never run on an older store, or beside an older node. */
export const OLDEST_VERSION = 14;
export const NEWEST_VERSION = 15;
