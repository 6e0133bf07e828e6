package io.pbft.replica.server.runtime;

import io.pbft.replica.server.ReplicaServer;
import java.util.ArrayDeque;
import java.util.Deque;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Closes the resources of an era in the reverse order of opening. */
final class OpenResources {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);

    private final int id;
    private final Deque<AutoCloseable> opened = new ArrayDeque<>();

    OpenResources(int id) {
        this.id = id;
    }

    <T extends AutoCloseable> T add(T resource) {
        opened.push(resource);
        return resource;
    }

    void closeAll() {
        while (!opened.isEmpty()) {
            AutoCloseable next = opened.pop();
            try {
                next.close();
            } catch (Exception e) {
                LOG.warn("replica {}: failed to close {}", id, next.getClass().getSimpleName(), e);
            }
        }
    }
}
