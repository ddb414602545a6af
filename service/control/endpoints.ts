// Where a node takes commands, and how many. Clients load this file without the requests' schemas.
import { MAX_BODY_BYTES } from '../parsing/read-body.js';

/**
 * The CLI talks to a local node over this socket in the data directory, which only its owner can open. Each request and
 * each response is one line of JSON.
 */
export const CONTROL_SOCKET = 'control.sock';

export const MAX_LINE_BYTES = MAX_BODY_BYTES;
export const MAX_CONNECTIONS = 32;
export const MAX_REQUESTS_IN_FLIGHT = 64;

/** The URL prefix for remote clients. A client appends the command name (`verb`) and posts its request there. */
export const REMOTE_PATH = '/control/v1/';
