package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;

/**
 * The stored form of a session.
 *
 * @param client the cluster client that may write in this session
 * @param frontEndId the front end to which the session's ZooKeeper client is connected
 * @param generation increases on every reconnect, so that delayed writes from an earlier connection are rejected
 * @param publicKey the Ed25519 public key that is derived from the session's password
 */
public record SessionRecord(int client, long frontEndId, int generation, int timeoutMillis, Bytes publicKey) {}
