package io.pbft.cli.released;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** Runs {@code pbft gateway}. */
final class GatewayProcess extends ServerProcess {
    /** Starts the gateway of the client in {@code dir}, and waits until it listens. */
    void start(Path dir, Object... options) throws IOException {
        List<String> command = List.of("gateway", "--dir=" + dir, "--listen=" + address);
        launch(dir.resolveSibling("gateway.log"), "listens on", command, options);
    }
}
