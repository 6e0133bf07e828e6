export {
  GapError,
  GatewayError,
  NotSentError,
  OutcomeUnknownError,
  PbftError,
  RejectedError,
  VerificationError,
} from './errors.ts';
export type { EventOptions, ServiceEvent } from './events.ts';
export { type Answer, type CallOptions, Gateway, type GatewayOptions, type QueryOptions } from './gateway.ts';
export type { Payload } from './payload.ts';
export { PublicGateway, type PublicGatewayOptions, type PublicQueryOptions } from './public-gateway.ts';
export { type Evidence, type Question, type Verified, Verifier, type VerifierOptions } from './verifier.ts';
