package io.pbft.simulator;

import static io.pbft.simulator.CharterScenario.require;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.TypedService;
import java.time.Duration;
import java.util.List;

/** The steps of {@link CharterScenario} in which restricted clients try to exceed their permissions. */
record PermissionSteps(CharterScenario scenario, CharterCluster cluster, CharterModel model) {
    private static final String DENIAL = "NOT_PERMITTED";
    private static final String WRITTEN = "written";

    /** Writes the key that an operation names, and ignores the permissions. */
    static final class Plain implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            state.put(operation.payload(), Bytes.EMPTY);
            return Bytes.utf8(WRITTEN);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8("read");
        }
    }

    static final class Door extends TypedService {
        record Open() implements Command<Boolean> {}

        record Close() implements Command<Boolean> {}

        Door() {
            super("door");
            onCommand(Open.class, (open, tx) -> true);
            onCommand(Close.class, (close, tx) -> true);
        }
    }

    void exceedPrefixes() {
        int client = add(new Rights(false, List.of(Bytes.utf8("c/"))));
        require(call(client, plain("c/key")).equals(WRITTEN), "a client cannot use its prefix");
        require(call(client, plain("d/key")).contains(DENIAL), "a client writes outside its prefix");
    }

    void exceedOperations() {
        int client = add(Rights.ALL.withOperations(List.of("door/Open", "plain/Close")));
        require(call(client, door(new Door.Open())).equals("true"), "a client cannot call its operation");
        require(call(client, door(new Door.Close())).contains(DENIAL), "a client calls a different operation");
        require(call(client, plain("key")).contains(DENIAL), "a limited client uses an untyped service");
        Bytes timer = Timer.SERVICE.encode(new Timer.Set("t", Duration.ofDays(1), door(new Door.Close())));
        require(call(client, timer).contains(DENIAL), "a limited client stores a timer");
    }

    private static Bytes plain(String key) {
        return Service.prefix("plain").concat(Bytes.utf8(key));
    }

    private static Bytes door(Object operation) {
        return Service.prefix("door").concat(TypedOperations.encode(operation));
    }

    private int add(Rights rights) {
        scenario.enact(new Action.AddClient(new ClientRecord(scenario.newKey(), "", "c", rights), 0));
        return model.clients.lastKey();
    }

    private String call(int client, Bytes operation) {
        return scenario.reply(cluster.submit(
                        client, scenario.signer(model.clients.get(client).key()), operation))
                .result()
                .toUtf8();
    }
}
