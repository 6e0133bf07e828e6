package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Id;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;

/** Implements ZooKeeper's {@code digest} authentication scheme. */
final class DigestAuth {
    private DigestAuth() {}

    /** Returns the identity for {@code user:password}. Replicas receive only this hash, never the password. */
    static Id id(Bytes userAndPassword) {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-1").digest(userAndPassword.toByteArray());
            String user = userAndPassword.toUtf8().split(":", 2)[0];
            return new Id(Id.DIGEST, user + ":" + Base64.getEncoder().encodeToString(hash));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("This Java runtime lacks the mandatory SHA-1 algorithm", e);
        }
    }
}
