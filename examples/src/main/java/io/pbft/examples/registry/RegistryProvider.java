package io.pbft.examples.registry;

import io.pbft.crypto.Bytes;
import io.pbft.examples.registry.RegistryOperation.Get;
import io.pbft.examples.registry.RegistryOperation.Register;
import io.pbft.examples.registry.RegistryOperation.Transfer;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.Guard;
import io.pbft.replica.service.ServiceProvider;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** The entry point of the registry's jar. */
public final class RegistryProvider implements ServiceProvider {
    /** Creates the provider. A replica calls this constructor once the jar is approved. */
    public RegistryProvider() {}

    @Override
    public String name() {
        return RegistryOperation.REGISTRY.name();
    }

    @Override
    public StateMachine create() {
        return Guard.over(new Registry());
    }

    @Override
    public Optional<Bytes> sampleOperation(long number, RandomGenerator random, List<String> organizations) {
        String id = sampleId(random);
        String other = organizations.isEmpty() ? "nobody" : organizations.get(random.nextInt(organizations.size()));
        List<RegistryOperation> choices = List.of(new Register(id), new Transfer(id, other));
        return Optional.of(RegistryOperation.REGISTRY.encode(choices.get(random.nextInt(choices.size()))));
    }

    @Override
    public Optional<Bytes> sampleQuery(long number, RandomGenerator random) {
        return Optional.of(RegistryOperation.REGISTRY.encode(new Get(sampleId(random))));
    }

    private static String sampleId(RandomGenerator random) {
        return "asset-" + random.nextInt(5);
    }
}
