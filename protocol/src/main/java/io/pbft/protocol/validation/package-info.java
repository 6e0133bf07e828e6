/** Internal: the structural checks and the signature cache that {@link io.pbft.protocol.Verifier} uses. */
package io.pbft.protocol.validation;
