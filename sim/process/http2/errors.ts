/** The messages of Node's errors, by the part of their code after `ERR_HTTP2_`. Packages look at both. */
const MESSAGES = {
  ERROR: '%s',
  GOAWAY_SESSION: 'New streams cannot be created after receiving a GOAWAY',
  HEADERS_AFTER_RESPOND: 'Cannot specify additional headers after response initiated',
  HEADERS_SENT: 'Response has already been initiated.',
  HEADER_SINGLE_VALUE: 'Header field "%s" must only have a single value',
  INVALID_CONNECTION_HEADERS: 'HTTP/1 Connection specific headers are forbidden: "%s"',
  INVALID_PSEUDOHEADER: '"%s" is an invalid pseudoheader or is used incorrectly',
  INVALID_SESSION: 'The session has been destroyed',
  INVALID_STREAM: 'The stream has been destroyed',
  PING_CANCEL: 'HTTP2 ping cancelled',
  PING_LENGTH: 'HTTP2 ping payload must be 8 bytes',
  PUSH_DISABLED: 'HTTP/2 client has disabled push streams',
  SEND_FILE: 'Directories cannot be sent',
  SESSION_ERROR: 'Session closed with error code %s',
  STATUS_INVALID: 'Invalid status code: %s',
  STREAM_CANCEL: 'The pending stream has been canceled%s',
  STREAM_ERROR: 'Stream closed with error code %s',
  TRAILERS_ALREADY_SENT: 'Trailing headers have already been sent',
  TRAILERS_NOT_READY: 'Trailing headers cannot be sent until after the wantTrailers event is emitted',
  UNSUPPORTED_PROTOCOL: 'protocol "%s" is unsupported.',
};

const CODE_NAMES = [
  ...['NO_ERROR', 'PROTOCOL_ERROR', 'INTERNAL_ERROR', 'FLOW_CONTROL_ERROR', 'SETTINGS_TIMEOUT', 'STREAM_CLOSED'],
  ...['FRAME_SIZE_ERROR', 'REFUSED_STREAM', 'CANCEL', 'COMPRESSION_ERROR', 'CONNECT_ERROR', 'ENHANCE_YOUR_CALM'],
  ...['INADEQUATE_SECURITY', 'HTTP_1_1_REQUIRED'],
];

export function http2Error(name: keyof typeof MESSAGES, detail: string | number = ''): Error {
  return Object.assign(new Error(MESSAGES[name].replace('%s', () => String(detail))), { code: `ERR_HTTP2_${name}` });
}

export function resetError(code: number): Error {
  return http2Error('STREAM_ERROR', code in CODE_NAMES ? `NGHTTP2_${CODE_NAMES[code]}` : code);
}
