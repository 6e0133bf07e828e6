package io.pbft.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.driver.FakeStore;
import io.pbft.replica.driver.OperationView;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Uses a counter service that counts in ones in version 1 and in tens in version 2. */
class ReleasesTest {
    private static final Bytes COUNT = Bytes.utf8("count");

    private final FakeStore store = new FakeStore();
    private final OperationView state = new OperationView(store, true, new OperationView.EventBudget());

    private record Counter(int step) implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            int before =
                    state.get(COUNT).map(Bytes::toUtf8).map(Integer::parseInt).orElse(0);
            state.put(COUNT, Bytes.utf8("" + (before + step)));
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(state.scan(Bytes.EMPTY, Bytes.EMPTY, 2).toString());
        }
    }

    private static void tenfold(State state) {
        state.put(COUNT, Bytes.utf8(state.get(COUNT).orElseThrow().toUtf8() + "0"));
    }

    private static Releases first() {
        return Releases.of("counter", 1, new Counter(1));
    }

    private static Releases both() {
        return first().with(2, new Counter(10), ReleasesTest::tenfold);
    }

    private int activate(Releases build, String service, int from, int to) {
        return VersionedService.find(build, service).activation().activate(from, to, state);
    }

    private String count(Releases build) {
        build.apply(Operation.of(Bytes.EMPTY), state);
        return store.state.entries.get(COUNT).toUtf8();
    }

    @Test
    void installedVersionRunsOnlyAfterActivation() {
        assertThat(count(first())).isEqualTo("1");
        assertThat(count(both())).as("new build before activation").isEqualTo("2");
        assertThat(activate(both(), "counter", 1, 2)).isEqualTo(2);
        assertThat(store.state.entries.get(COUNT)).isEqualTo(Bytes.utf8("20"));
        assertThat(count(both())).isEqualTo("30");
        assertThat(activate(both(), "counter", 0, 0)).as("version query").isEqualTo(2);
        assertThat(both().query(Operation.of(Bytes.EMPTY), state).toUtf8())
                .as("entries visible to the state machine")
                .isEqualTo(List.of(new StateView.Entry(COUNT, Bytes.utf8("30"))).toString());
    }

    @Test
    void buildWithoutTheActiveVersionHalts() {
        count(both());
        assertThatThrownBy(() -> activate(first(), "counter", 1, 2))
                .isInstanceOf(Releases.MissingReleaseError.class)
                .hasMessageContaining("version 2 of the service \"counter\"")
                .hasMessageContaining("[1]");
        activate(both(), "counter", 1, 2);
        assertThatThrownBy(() -> count(first())).isInstanceOf(Releases.MissingReleaseError.class);
        assertThat(count(Releases.of("counter", 2, new Counter(10)))).isEqualTo("20");
    }

    @Test
    void staleOrMisdirectedActivationIsRejected() {
        count(both());
        activate(both(), "counter", 1, 2);
        assertThatThrownBy(() -> activate(both(), "counter", 1, 2)).hasMessageContaining("version 2 is in force");
        assertThatThrownBy(() -> activate(both(), "shop", 2, 3)).hasMessageContaining("\"counter\", not \"shop\"");
    }

    @Test
    void invalidNamesAndVersionsAreRejected() {
        assertThatThrownBy(() -> Releases.of("", 1, new Counter(1))).hasMessageContaining("name");
        assertThatThrownBy(() -> Releases.of("counter", 0, new Counter(1))).hasMessageContaining("begin with 1");
        assertThatThrownBy(() -> first().with(3, new Counter(1), state -> {})).hasMessageContaining("comes 2, not 3");
    }
}
