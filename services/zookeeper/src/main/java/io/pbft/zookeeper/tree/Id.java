package io.pbft.zookeeper.tree;

import org.jetbrains.annotations.ApiStatus;

/** An identity in an authentication scheme, as used by connections and ACL entries. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Id(String scheme, String id) {
    public static final String WORLD = "world";
    public static final String AUTH = "auth";
    public static final String DIGEST = "digest";
    public static final String IP = "ip";

    /**
     * The scheme for the cluster client that signed a write. Replicas verify the signature, so a front end cannot forge
     * it.
     */
    public static final String PBFT = "pbft";

    public static final Id ANYONE = new Id(WORLD, "anyone");
}
