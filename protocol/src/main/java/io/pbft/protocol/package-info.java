/**
 * The cluster configuration, and the signing and verification of the messages that clients and replicas exchange. This
 * package has no protocol state.
 *
 * <p>A {@link io.pbft.protocol.Statement} is content that a node signs. A {@link io.pbft.protocol.message.Message} is
 * the unit of transmission: a signed statement, or a record that may contain signed statements. A {@link
 * io.pbft.protocol.Verified} message has passed all checks, and only the {@link io.pbft.protocol.Verifier} and the
 * {@link io.pbft.protocol.Sealer} can create one.
 */
package io.pbft.protocol;
