package io.pbft.simulator.node;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Link;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.simulator.SimOptions;
import java.util.List;
import java.util.Optional;

/**
 * What the next start of a replica reads: its configuration and its key, as {@code cluster.json} and {@code key.pem} have them in
 * a replica's folder. Both change where an era ends. NOT thread-safe.
 */
final class StartFiles {
    private final World world;
    private final int index;

    /** What it began with. */
    private Config begun;

    private Config config;
    private Sealer sealer;

    /** With which it goes on in the next era, where administrators give it another key. */
    private Optional<NodeKey> nextKey = Optional.empty();

    StartFiles(World world, int index, Sealer sealer) {
        this.world = world;
        this.index = index;
        this.sealer = sealer;
        this.config = first(world, index);
        this.begun = config;
    }

    private static Config first(World world, int index) {
        SimOptions options = world.options();
        if (!world.hasFounders()) {
            return new Config(index, options.quorum(), options.clients(), options.parameters());
        }
        ExecutionParameters inState = ExecutionParameters.of(options.administratorsAfter(), 0, options.parameters());
        List<ExecutionParameters> terms = inState.after() == 0
                ? List.of(inState)
                : List.of(ExecutionParameters.of(0, options.clients(), options.parameters()), inState);
        return new Config(index, options.quorum(), options.clients(), options.parameters(), terms, world.founders());
    }

    Config config() {
        return config;
    }

    void configure(Config next) {
        config = next;
    }

    /** Signs as the replica, in the era that it is in. */
    Sealer sealer() {
        return sealer.in(config.era());
    }

    /** Administrators are about to give it this key. */
    void nextKey(NodeKey key) {
        nextKey = Optional.of(key);
    }

    /** It goes on in the era that the link leads to. */
    void cross(Link link) {
        config = world.eras().next(config, link);
        PublicKey key = link.plan().plan().replicas().stream()
                .filter(replica -> replica.id() == index)
                .findFirst()
                .orElseThrow()
                .publicKey();
        nextKey.filter(next -> next.publicKey().equals(key)).ifPresent(next -> sealer = next.sealer());
    }

    /** A new replica is told which era is in force: it begins there, as a member or to become one. */
    void join(AdminResult.Standing now) {
        if (now.number() > 0) {
            config = world.eras().joins(index, config, now);
        }
        begun = config;
    }

    /** Whether there is an older configuration that still has its key. */
    boolean hasOlder() {
        return config.era().number() > begun.era().number() && nextKey.isEmpty();
    }

    /** It is set up again with the configuration that it began with. */
    void goBack() {
        config = begun;
    }
}
