// These declarations use Node's types, which TypeScript 6 and later load only on request.
/// <reference types="node" preserve="true" />
/**
 * Run actors on a real machine. `startNode` provides a disk, clocks and a TCP transport.
 *
 * @module orrery/node
 */
export { createCalendar } from './calendar.js';
export type { DeadLetterEvent } from './dead-letter-notices.js';
export { DirectoryInUseError } from './directory/lock.js';
export { makeDirectory } from './durable-files.js';
export { openDirectoryDisk, type DirectoryDisk } from './disk.js';
export { inCausalOrder } from './journal/causal-order.js';
export { readJournal } from './journal/journal-files.js';
export { JournalError, type Journal, type JournalHeader } from './journal/journal-format.js';
export { findLeaks } from './leaks/find-leaks.js';
export type { Leak } from './leaks/leak.js';
export { type Answered, type ClientMessage, type DeadLetterAnswer, type LocalClient } from './local-clients.js';
export type { NodeEvent, NodeOptions, StartOptions, WorkFunctions, WorkHost } from './node-options.js';
export type { RecordingEnded, RecordingOptions } from './recording/recorder.js';
export { RequestError, type RequestErrorCode, type RequestOptions } from './request-error.js';
export type { RunningNode } from './running-node.js';
export { NodeSetupError } from './setup-error.js';
export { startNode } from './start-node.js';
export type { DropReason, TransportCounters, TransportEvent } from './transport/events.js';
export { DEFAULT_LIMITS, type TransportLimits } from './transport/limits.js';
export type { Endpoint } from './transport/peer-table.js';
export { findInsecurity, type TlsOptions } from './transport/security.js';
