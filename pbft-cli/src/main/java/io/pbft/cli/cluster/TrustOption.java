package io.pbft.cli.cluster;

import io.pbft.client.ClientConfig;
import io.pbft.support.CliException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The option with which a front end trusts one replica. */
public final class TrustOption {
    @Option(
            names = "--trust-replica",
            paramLabel = "I",
            description = "Complete writes on the reply of this replica alone, which saves one network delay. If it is"
                    + " faulty, writes can return false results or be lost, so name only your own organization's"
                    + " replica. Default: wait for f + 1 matching replies.")
    private @Nullable Integer replica;

    public ClientConfig applyTo(ClientConfig config) {
        if (replica != null && config.cluster().replica(replica).isEmpty()) {
            throw CliException.usage("--trust-replica: there is no replica " + replica + " in era "
                    + config.cluster().era().number() + ", which has replicas "
                    + config.cluster().era().members().ids()
                    + ". If it joined later, copy the current cluster.json here");
        }
        return replica == null ? config : config.withTrustedReplica(replica);
    }
}
