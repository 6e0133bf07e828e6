package io.pbft.examples.consumer;

import com.example.NotesApi;
import io.pbft.client.ClientConfig;
import io.pbft.client.Follower;
import io.pbft.client.Following;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.examples.NestedService.Color;
import io.pbft.examples.NestedService.Dot;
import io.pbft.examples.NestedService.Draw;
import io.pbft.examples.NestedService.Repeat;
import io.pbft.examples.NestedService.Shape;
import io.pbft.examples.Theatre;
import io.pbft.examples.bank.BankApi;
import io.pbft.examples.registry.RegistryApi;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Rejection;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** Calls each service of the cluster in the given directory, and prints the outcomes. */
public final class Caller {
    private Caller() {}

    public static void main(String[] args) {
        print(() -> "replica: " + Caller.class.getResource("/io/pbft/replica/service/TypedService.class"));
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(Path.of(args[0]), 0))) {
            TypedClient notes = new TypedClient(client, "notes");
            print(() -> notes.call(new NotesApi.Add("first", "hello")));
            print(() -> notes.query(new NotesApi.Get("first")));
            print(() -> notes.query(new NotesApi.Get("second")));
            print(() -> notes.call(new NotesApi.Add("second", " ")));

            TypedClient bank = new TypedClient(client, "bank");
            print(() -> bank.call(new BankApi.Open("alice", 600)));
            print(() -> bank.query(new BankApi.ListAccounts("acme", Optional.empty())));

            TypedClient registry = new TypedClient(client, "registry");
            print(() -> registry.call(new RegistryApi.Register("GOLD")));
            print(() -> registry.call(new RegistryApi.Register("gold")));
            print(() -> firstEvent(registry, RegistryApi.Asset.class));

            TypedClient theatre = new TypedClient(client, "theatre");
            print(() -> theatre.call(new Theatre.Book(7, "alice")).guest());

            TypedClient nested = new TypedClient(client, "nested");
            Dot dot = new Dot(Color.RED, null);
            print(() -> "command: " + dot.equals(nested.call(new Draw(dot))));
            print(() -> "page: " + nested.query(new Repeat(List.of(dot))).rows().contains(dot));
            print(() -> "event: " + dot.equals(firstEvent(nested, Shape.class)));
        }
    }

    private static void print(Supplier<Object> call) {
        try {
            System.out.println(call.get());
        } catch (Rejection e) {
            System.out.println("constructor: " + e.code());
        } catch (OperationFailedException e) {
            System.out.println("cluster: " + e.code().orElseThrow());
        }
    }

    private static <E> E firstEvent(TypedClient service, Class<E> type) {
        CompletableFuture<Bytes> body = new CompletableFuture<>();
        Follower<Emitted> follower = new Follower<>() {
            @Override
            public void onEvents(List<Emitted> events) {
                body.complete(events.get(0).body());
            }

            @Override
            public void onEnd(PbftException cause) {
                body.completeExceptionally(cause);
            }
        };
        try (Following unused = service.follow(Bytes.EMPTY, Place.START, follower)) {
            return Format.tolerantExactJson(type).decode(body.join());
        }
    }
}
