/**
 * The cluster configuration, and the signing and verification of the messages that clients and replicas exchange. This
 * package has no protocol state.
 *
 * <p>A {@link io.pbft.protocol.Statement} is content that a node signs. A {@link io.pbft.protocol.message.Message} is
 * the unit of transmission: a signed statement, or a record that may contain signed statements. A {@link
 * io.pbft.protocol.Verified} message has passed all checks, and only the {@link io.pbft.protocol.Verifier} and the
 * {@link io.pbft.protocol.Sealer} can create one.
 *
 * <p>One import cycle joins the messages to the configuration. {@code Message} and {@code Statement} are sealed, so they
 * name their implementations, including {@code Link}, whose plan lists replicas of a {@code ClusterConfig}. In the other
 * direction, the released signatures of {@code ClusterConfig} and {@code Era} mention {@code Link} and {@code Message}. The
 * packages {@code membership} and {@code governance} also use each other, because a plan contains the proposal that derives
 * it.
 */
package io.pbft.protocol;
