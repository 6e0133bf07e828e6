/** The base of this package's errors. An invalid argument causes a `TypeError` instead. */
export class PbftError extends Error {
  override name = 'PbftError';
}

/** The service rejected the request, which changed nothing. The message is the service's own. */
export class RejectedError extends PbftError {
  override name = 'RejectedError';
  /** The service's code, such as `INSUFFICIENT_FUNDS`, if it gave one. */
  readonly code: string | undefined;
  /** The whole answer, if a `Gateway` received it. It has a receipt if the call requested one. */
  readonly text: string | undefined;

  constructor(message: string, text?: string) {
    super(message);
    this.code = /^\[([A-Z][A-Z0-9_]{0,63})] /.exec(message)?.[1];
    this.text = text;
  }
}

/** The details of the last attempt to reach the gateway. */
export interface Failure {
  status?: number | undefined;
  code?: string | undefined;
  cause?: unknown;
}

/** The gateway refused a request, or did not answer it in time. */
export class GatewayError extends PbftError {
  override name = 'GatewayError';
  /** The HTTP status of the last attempt, if it received a response. */
  readonly status: number | undefined;
  /** A code such as `INDEX_BUILDING` or `SUSPENDED_BY_REPAIR`. No signature covers it. */
  readonly code: string | undefined;

  constructor(message: string, { status, code, cause }: Failure) {
    super(message, cause === undefined ? {} : { cause });
    this.status = status;
    this.code = code;
  }
}

/** The operation has changed nothing and never will, so it is safe to call again. */
export class NotSentError extends GatewayError {
  override name = 'NotSentError';
}

/** The operation may have been executed, or may be executed later. Call again only with the same idempotency key. */
export class OutcomeUnknownError extends GatewayError {
  override name = 'OutcomeUnknownError';
  readonly idempotencyKey: string;

  constructor(message: string, idempotencyKey: string, failure: Failure) {
    super(message, failure);
    this.idempotencyKey = idempotencyKey;
  }
}

/** The cluster no longer retains the next events of a stream, or a migration has changed the service's data. */
export class GapError extends PbftError {
  override name = 'GapError';
  /** A position after which the cluster still had all events. */
  readonly resumeAfter: string;

  constructor(after: string, resumeAfter: string) {
    super(
      `Cannot follow the events after ${after}, because the cluster no longer retains them, or a migration has` +
        ' changed the data. Read the state with a query, and follow from its seq.',
    );
    this.resumeAfter = resumeAfter;
  }
}

/** A receipt or certificate does not prove an answer to the caller's question. */
export class VerificationError extends PbftError {
  override name = 'VerificationError';
  readonly reason: string;

  constructor(reason: string) {
    super(`Cannot verify the answer: ${reason}.`);
    this.reason = reason;
  }
}

/** Fails a verification unless the condition holds. */
export function check(condition: unknown, reason: string): asserts condition {
  if (!condition) {
    throw new VerificationError(reason);
  }
}
