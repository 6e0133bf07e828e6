/**
 * The operations, results and events of the built-in key-value service, with the encodings that its client and its
 * state machine share.
 */
package io.pbft.protocol.kv;
