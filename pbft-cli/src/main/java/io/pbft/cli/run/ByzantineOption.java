package io.pbft.cli.run;

import io.pbft.cli.sim.SimArguments;
import io.pbft.protocol.Quorum;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.support.CliException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Validates the {@code --byzantine} options of {@code pbft up} before any process starts. */
final class ByzantineOption {
    private static final String NAME = "--byzantine";

    private ByzantineOption() {}

    /** Returns the behaviours by replica ID, in the syntax of {@code pbft replica --byzantine}. */
    static Map<Integer, String> parse(List<String> values, Quorum quorum) {
        Map<Integer, String> behaviours = new TreeMap<>();
        for (String value : values) {
            if (!value.matches("[0-9]{1,9}=.+")) {
                throw CliException.usage(NAME + ": expected REPLICA=BEHAVIOUR, such as 0=equivocate, found " + value);
            }
            String[] parts = value.split("=", 2);
            int id = Integer.parseInt(parts[0]);
            requireReplica(id, quorum);
            for (BehaviourSpec spec : parseBehaviours(parts[1])) {
                if (spec.name().equals("twin")) {
                    throw CliException.usage(NAME + ": twin cannot run in a real process, because it needs two replicas"
                            + " with one key and address. Use: pbft sim --byzantine " + id + "=twin");
                }
                spec.recipients().forEach(recipient -> requireReplica(recipient, quorum));
            }
            behaviours.merge(id, parts[1], (first, second) -> first + "," + second);
        }
        if (behaviours.size() > quorum.faulty()) {
            throw CliException.usage(NAME + ": " + behaviours.size() + " replicas would be faulty, but a cluster of "
                    + quorum.replicas() + " tolerates only f = " + quorum.faulty()
                    + ". Raise --replicas to 3f + 1, or use 'pbft sim' to see the effect of too many faults");
        }
        return behaviours;
    }

    static List<BehaviourSpec> parseBehaviours(String text) {
        return SimArguments.parse(words -> BehaviourSpec.parseReplicaBehaviours(NAME, words.get(0)), List.of(text));
    }

    private static void requireReplica(int id, Quorum quorum) {
        if (id >= quorum.replicas()) {
            throw CliException.usage(
                    NAME + ": there is no replica " + id + "; expected 0 to " + (quorum.replicas() - 1));
        }
    }
}
