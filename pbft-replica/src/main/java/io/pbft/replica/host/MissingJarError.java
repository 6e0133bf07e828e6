package io.pbft.replica.host;

import io.pbft.protocol.service.JarVersion;

/**
 * Stops a replica or a replay that lacks a jar which the cluster has agreed on. It is an error because the lack is local, and
 * so must never become the result of an operation.
 */
public final class MissingJarError extends Error {
    private static final long serialVersionUID = 1;

    private final transient JarVersion jar;

    MissingJarError(JarVersion jar, String advice) {
        super(jar.describe() + " needs the jar with the SHA-256 digest "
                + jar.digest().toHex() + advice);
        this.jar = jar;
    }

    public JarVersion jar() {
        return jar;
    }
}
