/** Internal: the inputs, results, structural checks and signature cache of {@link io.pbft.protocol.Verifier}. */
package io.pbft.protocol.validation;
