/**
 * Converts the records of {@link io.pbft.etcd.api} to and from Protocol Buffers and the JSON of etcd's gateway. Both
 * encodings are derived from one {@code Schema} per message, so there is no generated code.
 */
package io.pbft.etcd.wire;
