package io.pbft.replica.service;

import io.pbft.crypto.Bytes;
import io.pbft.replica.StateMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.ServiceLoader;
import java.util.function.Supplier;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/** Internal. Implements {@link PinnedJar}, {@link JarStore} and {@link Services#withJars} in {@code pbft-replica}. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public interface JarHost {
    /** The state machine that hosts a jar, which calls the jar's code only through {@link Permissions#enforce}. */
    interface Machine extends StateMachine {}

    /** The jars that the replicated state names. */
    interface ActiveJars {
        /** Returns the state machine for a prefix, or null if that service has never had a pinned jar. */
        @Nullable
        StateMachine machineFor(Bytes prefix);

        boolean runsBundles();
    }

    static JarHost get() {
        return ServiceLoader.load(JarHost.class, JarHost.class.getClassLoader())
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("Cannot load a jar, because io.pbft:pbft-replica is not on"
                        + " the class path. Add that dependency, or pbft-testing in a test."));
    }

    PinnedJar of(String service, int version, Supplier<? extends ServiceProvider> providers);

    PinnedJar ofClass(String service, int version, Class<? extends ServiceProvider> provider);

    boolean isPinned(Path file);

    PinnedJar read(Path file) throws IOException;

    JarStore newStore(List<Path> locations);

    ActiveJars newActiveJars(JarStore store);
}
