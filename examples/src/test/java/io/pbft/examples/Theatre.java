package io.pbft.examples;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.client.service.ServiceClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.service.TypedStateMachine;
import io.pbft.testing.TestCluster;

/** Reserves each theatre seat for the first guest who requests it. */
public final class Theatre extends TypedStateMachine<Theatre.Seat, String> {
    public record Seat(int number, String guest) {}

    static final Service<Seat, String> SEATS = Service.of(Format.json(Seat.class), Format.text());

    Theatre() {
        super(SEATS);
    }

    @Override
    protected String apply(Seat seat, Operation operation, State state) {
        if (query(seat, operation, state).equals("free")) {
            state.put(Bytes.utf8("seat/" + seat.number()), Bytes.utf8(seat.guest()));
        }
        return query(seat, operation, state);
    }

    @Override
    protected String query(Seat seat, Operation operation, StateView state) {
        return state.get(Bytes.utf8("seat/" + seat.number())).map(Bytes::toUtf8).orElse("free");
    }

    public static void main(String[] args) {
        try (TestCluster cluster = TestCluster.start(Theatre::new)) {
            ServiceClient<Seat, String> theatre = new ServiceClient<>(cluster.client(), SEATS);
            System.out.println(theatre.call(new Seat(7, "alice")));
            cluster.stop(0);
            System.out.println(theatre.call(new Seat(7, "bob")));
        }
    }
}
