package io.pbft.examples;

import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.Query;
import io.pbft.replica.service.TypedService;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Declares its types in the service's class, as the starter of release 0.6.0 does. */
public final class NestedService extends TypedService {
    public enum Color {
        RED
    }

    public sealed interface Shape {}

    public record Dot(Color color, @Nullable Color border) implements Shape {}

    public record Draw(Shape shape) implements Command<Shape> {}

    public record Repeat(List<Shape> shapes) implements Query<Page<Shape>> {}

    public NestedService() {
        super("nested");
        onCommand(Draw.class, (draw, tx) -> {
            tx.emit("drawn", draw.shape());
            return draw.shape();
        });
        onQuery(Repeat.class, (repeat, view) -> new Page<>(repeat.shapes(), Optional.empty()));
    }
}
