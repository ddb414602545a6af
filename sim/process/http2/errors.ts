import { inspect } from 'node:util';

/** The messages of Node's errors, by the part of their code after `ERR_HTTP2_`. Packages look at both. */
const MESSAGES = {
  ERROR: '%s',
  GOAWAY_SESSION: 'New streams cannot be created after receiving a GOAWAY',
  HEADERS_AFTER_RESPOND: 'Cannot specify additional headers after response initiated',
  HEADERS_SENT: 'Response has already been initiated.',
  INVALID_INFO_STATUS: 'Invalid informational status code: %s',
  INVALID_PSEUDOHEADER: '"%s" is an invalid pseudoheader or is used incorrectly',
  INVALID_SESSION: 'The session has been destroyed',
  INVALID_STREAM: 'The stream has been destroyed',
  NESTED_PUSH: 'A push stream cannot initiate another push stream.',
  NO_SOCKET_MANIPULATION: 'HTTP/2 sockets should not be directly manipulated (e.g. read and written)',
  PAYLOAD_FORBIDDEN: 'Responses with %s status must not have a payload',
  PING_CANCEL: 'HTTP2 ping cancelled',
  PUSH_DISABLED: 'HTTP/2 client has disabled push streams',
  SEND_FILE: 'Directories cannot be sent',
  SESSION_ERROR: 'Session closed with error code %s',
  STATUS_101: 'HTTP status code 101 (Switching Protocols) is forbidden in HTTP/2',
  STATUS_INVALID: 'Invalid status code: %s',
  STREAM_CANCEL: 'The pending stream has been canceled%s',
  STREAM_ERROR: 'Stream closed with error code %s',
  TRAILERS_ALREADY_SENT: 'Trailing headers have already been sent',
  TRAILERS_NOT_READY: 'Trailing headers cannot be sent until after the wantTrailers event is emitted',
  UNSUPPORTED_PROTOCOL: 'protocol "%s" is unsupported.',
};

const CLASSES: Partial<Record<keyof typeof MESSAGES, ErrorConstructor>> = {
  INVALID_INFO_STATUS: RangeError,
  INVALID_PSEUDOHEADER: TypeError,
  STATUS_INVALID: RangeError,
};

const CODE_NAMES = [
  ...['NO_ERROR', 'PROTOCOL_ERROR', 'INTERNAL_ERROR', 'FLOW_CONTROL_ERROR', 'SETTINGS_TIMEOUT', 'STREAM_CLOSED'],
  ...['FRAME_SIZE_ERROR', 'REFUSED_STREAM', 'CANCEL', 'COMPRESSION_ERROR', 'CONNECT_ERROR', 'ENHANCE_YOUR_CALM'],
  ...['INADEQUATE_SECURITY', 'HTTP_1_1_REQUIRED'],
];

export function http2Error(name: keyof typeof MESSAGES, detail: string | number = ''): Error {
  const message = MESSAGES[name].replace('%s', () => String(detail));
  return Object.assign(new (CLASSES[name] ?? Error)(message), { code: `ERR_HTTP2_${name}` });
}

export function invalidProperty(name: string, value: unknown): TypeError {
  const error = new TypeError(`The property '${name}' is invalid. Received ${inspect(value)}`);
  return Object.assign(error, { code: 'ERR_INVALID_ARG_VALUE' });
}

export function resetError(code: number): Error {
  return http2Error('STREAM_ERROR', code in CODE_NAMES ? `NGHTTP2_${CODE_NAMES[code]}` : code);
}
