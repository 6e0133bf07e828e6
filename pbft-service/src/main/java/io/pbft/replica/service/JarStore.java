package io.pbft.replica.service;

import io.pbft.crypto.Digest;
import io.pbft.protocol.service.JarVersion;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/**
 * The {@link PinnedJar pinned jars} that an operator or auditor has put on this machine. Holding a jar has no effect until the
 * cluster activates its digest. The store notices new files by itself, and never fetches one. Thread-safe.
 *
 * <pre>{@code
 * StateMachine machine = Services.of(new KvStateMachine()).withJars(JarStore.of(Path.of("/usr/local/lib/pbft")));
 * }</pre>
 */
public abstract class JarStore {
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    protected JarStore() {}

    /** Creates a store of the given jars, and of all files in the given directories whose names end with {@code .jar}. */
    public static JarStore of(Path... locations) {
        return JarHost.get().newStore(List.of(locations));
    }

    /** Adds a jar that is already in memory, and returns this store. */
    public abstract JarStore add(PinnedJar jar);

    /** Returns the jars that the store holds now, ordered by service and version. */
    public abstract List<JarVersion> versions();

    /** Returns the jar with this digest. A file is hashed again, because it may have changed since it was listed. */
    public abstract Optional<PinnedJar> find(Digest digest);
}
