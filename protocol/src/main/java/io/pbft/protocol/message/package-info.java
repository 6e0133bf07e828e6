/**
 * Internal: the messages and certificates that replicas exchange for agreement, checkpoints, view changes and state
 * transfer.
 */
package io.pbft.protocol.message;
