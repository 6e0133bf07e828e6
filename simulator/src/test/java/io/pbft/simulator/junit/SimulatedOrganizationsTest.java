package io.pbft.simulator.junit;

import static io.pbft.simulator.SimAssertions.assertExercised;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.simulator.OptionError;
import io.pbft.simulator.SimOptions;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests simulated runs with a charter or with restricted clients. */
class SimulatedOrganizationsTest {
    private static final long SEEDS = Long.getLong("organizations.seeds", 6);
    private static final Rights RESTRICTED = new Rights(true, List.of(Bytes.utf8("a/"), Bytes.utf8("b '")));

    private final Set<String> callers = new TreeSet<>();

    /** Its results depend on the caller, so the replay fails unless it has the same context as the replicas. */
    private final class Caller implements StateMachine {
        @Override
        public boolean checksPermissions() {
            return true;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            callers.add(query(operation, state).toUtf8());
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(
                    operation.client() + " " + operation.organization().orElse("none") + " " + operation.organizations()
                            + (operation.rights().equals(RESTRICTED) ? " restricted" : ""));
        }
    }

    private SimulatedCluster cluster() {
        return SimulatedCluster.of(() -> Releases.of("caller", 1, new Caller()).with(2, new Caller(), state -> {}))
                .sameClassLoader()
                .operations((number, random) -> Bytes.utf8("write"))
                .reads(0.4, (number, random) -> Bytes.utf8("read"));
    }

    @Test
    void everyOrganizationHasAClient() {
        cluster()
                .organizations("d", "c", "b", "a")
                .rights(4, RESTRICTED)
                .activates("caller", 2)
                .check(1, SEEDS);

        assertThat(callers)
                .containsExactly(
                        "0 d [a, b, c, d]",
                        "1 c [a, b, c, d]",
                        "2 b [a, b, c, d]",
                        "3 a [a, b, c, d]",
                        "4 d [a, b, c, d] restricted");
    }

    @Test
    void clientsCanBeRestrictedWithoutACharter() {
        cluster().rights(1, RESTRICTED).check(1, SEEDS / 2);

        assertThat(callers).contains("0 none []", "1 none [] restricted").doesNotContain("1 none []");
    }

    @Test
    void organizationsChangeClientsByProposals() {
        String line = "--seed 3 --organizations a,b --clients 4 --add-client 3@80 --revoke-client 1@120"
                + " --change-rights 0@160 --rotate-client 2@200 --crash 1@100 --restart 1@400 --drop 0.02";
        assertExercised(cluster().run(SimOptions.parse(List.of(line.split(" ")))));

        assertThat(callers).containsExactly("0 a [a, b]", "1 b [a, b]", "2 a [a, b]", "3 b [a, b]");
    }

    @Test
    void partiesSurviveTheCommandLine() {
        SimOptions options = SimOptions.parse(List.of(
                "--organizations", "a,b,c,d",
                "--clients", "3",
                "--restrict-client", "1=prefix:a/",
                "--restrict-client", "1=read-only",
                "--restrict-client", "1=prefix:b '"));

        assertThat(options.parties().rightsOf(1)).isEqualTo(RESTRICTED);
        assertThat(SimOptions.parse(List.of(options.toCommandLine().split(" "))))
                .isEqualTo(options);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "--organizations a,a; --organizations: expected at most",
                "--organizations Acme; --organizations: expected at most",
                "--restrict-client 1=all; --restrict-client: expected CLIENT=read-only",
                "--restrict-client 5=read-only --clients 2; --restrict-client: names a client that does not exist",
                "--organizations a --administrators 1; --administrators: cannot be combined",
                "--organizations a --rotate-replica 1@5; --rotate-replica: cannot be combined",
            })
    void invalidPartiesAreRejected(String line, String message) {
        assertThatThrownBy(() -> SimOptions.parse(List.of(line.split(" "))))
                .isInstanceOf(OptionError.class)
                .hasMessageStartingWith(message);
    }
}
