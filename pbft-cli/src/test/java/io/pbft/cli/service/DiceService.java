package io.pbft.cli.service;

import io.pbft.protocol.service.Query;
import io.pbft.replica.service.TypedService;
import java.util.Optional;
import java.util.random.RandomGenerator;
import java.util.random.RandomGeneratorFactory;

public final class DiceService extends TypedService {
    public record Draw(String how) implements Query<String> {}

    public DiceService() {
        super("dice");
        onQuery(Draw.class, (draw, view) -> switch (draw.how()) {
            case "default" -> RandomGenerator.getDefault().getClass().getSimpleName();
            case "all" -> "" + RandomGeneratorFactory.all().count();
            case "reference" ->
                Optional.of("L64X128MixRandom")
                        .map(RandomGeneratorFactory::of)
                        .orElseThrow()
                        .name();
            default -> "" + RandomGeneratorFactory.of(draw.how()).create(42).nextInt(1000);
        });
    }
}
