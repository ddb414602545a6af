// What the simulator sends to the client's process, and what that process and the sinks observe.

export type Command =
  /** `slot` numbers the operations of a trial. `replica` counts from 1. */
  | { readonly operation: string; readonly slot: number; readonly replica: number }
  /** Passes a record from the workload to the properties. */
  | { readonly observe: { readonly type: string } };

export type Result = {
  readonly type: 'operation-ended';
  readonly operation: string;
  readonly slot: number;
  /** Whether it threw, or returned a response with a status of 400 or more. */
  readonly isRefused: boolean;
  /** Set if it threw because an assertion failed. */
  readonly isAssertion?: true;
  /** The HTTP status, if it returned or threw a response. */
  readonly status?: number;
  /** Set if it received only statuses of 400 or more and returned something else, or ignored a server error or a conflict and returned nothing. */
  readonly errorStatus?: number;
  /** The JSON of any other returned value. */
  readonly value?: string;
  /** For display: the error, or the start of a refusal's body. */
  readonly reason?: string;
};

export type SinkRequest = {
  readonly type: 'sink-request';
  readonly method: string;
  readonly url: string;
  readonly body: string;
  readonly isForm: boolean;
  readonly idempotencyKey: string;
  /** The headers that are compared, without their secrets. */
  readonly headers: Readonly<Record<string, string>>;
};

/** A sink has received bytes that are no HTTP/1 request. */
export type SinkBytes = { readonly type: 'sink-bytes'; readonly port: number };
