package io.pbft.replica.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.testing.AccessCounter;
import io.pbft.checkpoint.testing.ForwardingState;
import io.pbft.checkpoint.testing.MapState;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ServicesTest {
    /** Stores each payload as a key and returns all keys that it can see. */
    private static final class KeyListingService implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            state.put(operation.payload(), Bytes.utf8("kept"));
            state.emit(operation.payload(), Bytes.EMPTY);
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(String.join(
                    ",",
                    state.scan(Bytes.EMPTY, Bytes.EMPTY, 100).stream()
                            .map(entry -> entry.key().toUtf8())
                            .toList()));
        }
    }

    private final Services services = Services.of(new KeyListingService())
            .with("a", new KeyListingService())
            .with("ab", new KeyListingService());
    private final State state = new MapState();

    @Test
    void eachServiceSeesOnlyItsOwnKeys() {
        assertThat(apply("", "one")).isEqualTo("one");
        assertThat(apply("a", "two")).isEqualTo("two");
        assertThat(apply("ab", "three")).isEqualTo("three");
        assertThat(apply("", "four")).isEqualTo("four,one");
        assertThat(apply("a", "b")).isEqualTo("b,two");
        assertThat(state.get(Bytes.utf8("one")))
                .as("keys of the unnamed service have no prefix")
                .isPresent();
    }

    @Test
    void scanOfTheUnnamedServiceStopsAtTheNamedServices() {
        for (int i = 0; i < 200; i++) {
            apply("a", "named" + i);
        }
        AccessCounter counter = new AccessCounter();
        StateView unnamed = ServiceState.ofService(counter.wrap(state), Bytes.EMPTY, false);
        for (int own = 0; own < 40; own++) {
            for (int limit : new int[] {0, 1, 4, 5, 16, Integer.MAX_VALUE}) {
                counter.entriesScanned = 0;
                assertThat(unnamed.scan(Bytes.EMPTY, Bytes.EMPTY, limit))
                        .isEqualTo(state.scan(Bytes.utf8("own"), Bytes.EMPTY, limit));
                assertThat(counter.entriesScanned).isLessThanOrEqualTo(2L * own + 4);
            }
            apply("", "own" + own);
        }
    }

    @Test
    void eventKeysArePrefixedWithTheServiceName() {
        List<Bytes> emitted = new ArrayList<>();
        State listening = new ForwardingState(state) {
            @Override
            public void emit(Bytes key, Bytes body) {
                emitted.add(key);
            }
        };
        for (String name : new String[] {"", "a"}) {
            Bytes prefix = name.isEmpty() ? Bytes.EMPTY : Service.prefix(name);
            services.apply(operation(prefix.concat(Bytes.utf8("x"))), listening);
        }
        assertThat(emitted).containsExactly(Bytes.utf8("x"), Service.prefix("a").concat(Bytes.utf8("x")));
    }

    @Test
    void unknownServicesAndForeignKeysAreRejected() {
        assertThatThrownBy(() -> apply("b", "x")).hasMessage("this cluster has no service of that name");
        for (String cut : new String[] {"ff", "ff01", "ff80", "ffff61"}) {
            assertThatThrownBy(() -> services.apply(operation(Bytes.fromHex(cut)), state))
                    .as(cut)
                    .hasMessage("this cluster has no service of that name");
        }
        StateMachine thief = new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State view) {
                view.put(Service.prefix("a").concat(operation.payload()), Bytes.EMPTY);
                return Bytes.EMPTY;
            }

            @Override
            public Bytes query(Operation operation, StateView view) {
                return Bytes.EMPTY;
            }
        };
        assertThatThrownBy(() -> Services.of(thief).apply(operation(Bytes.utf8("x")), state))
                .hasMessageContaining("belongs to a service with a name");
        assertThatThrownBy(() -> services.with("a", thief)).hasMessageContaining("two services named a");
    }

    @Test
    void permissionsArePassedToTheService() {
        Rights rights = new Rights(true, List.of());
        StateMachine guard = new StateMachine() {
            @Override
            public Bytes apply(Operation operation, State view) {
                assertThat(operation.rights()).isEqualTo(rights);
                return Bytes.EMPTY;
            }

            @Override
            public Bytes query(Operation operation, StateView view) {
                return Bytes.EMPTY;
            }
        };
        Operation asked = new Operation(Service.prefix("guard"), 0, 1, 1, Digest.ZERO, rights);
        assertThat(services.with("guard", guard).apply(asked, state)).isEqualTo(Bytes.EMPTY);
    }

    private String apply(String name, String payload) {
        Bytes prefix = name.isEmpty() ? Bytes.EMPTY : Service.prefix(name);
        return services.apply(operation(prefix.concat(Bytes.utf8(payload))), state)
                .toUtf8();
    }

    private static Operation operation(Bytes payload) {
        return new Operation(payload, 0, 1, 1, Digest.ZERO);
    }
}
