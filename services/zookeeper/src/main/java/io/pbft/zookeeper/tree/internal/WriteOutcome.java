package io.pbft.zookeeper.tree.internal;

import io.pbft.zookeeper.tree.Write;
import java.util.Optional;

/**
 * The result of a single write or of one part of a multi.
 *
 * @param opcode a constant from {@link Write}; {@link Write#ERROR} if the multi failed
 * @param error a constant from {@link Errors}
 * @param path the node's path including any sequence number, or an empty string if the multi failed
 * @param node the node directly after this part of a multi, which a later part may change. For a single write it is
 *     empty, because the mirror has the node
 */
public record WriteOutcome(int opcode, int error, String path, Optional<Node> node) {
    /** Returns the outcome of a part of a failed multi. */
    static WriteOutcome failed(int error) {
        return new WriteOutcome(Write.ERROR, error, "", Optional.empty());
    }

    public boolean isSuccess(int expectedOpcode) {
        return error == Errors.OK && opcode == expectedOpcode;
    }
}
