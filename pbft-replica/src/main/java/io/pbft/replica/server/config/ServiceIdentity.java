package io.pbft.replica.server.config;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The service that a replica runs and the versions in its build, as stored in the file {@code service}. It prevents one
 * service from starting on the state of a different one.
 *
 * <pre>
 * bank 1 2
 * </pre>
 *
 * <p>If the state machine contains several {@link Releases}, commas separate them.
 *
 * @param services the versions of each {@link Releases} in the state machine, by name
 */
public record ServiceIdentity(SortedMap<String, List<Integer>> services) {
    static final ServiceIdentity UNNAMED = new ServiceIdentity(new TreeMap<>());

    public ServiceIdentity {
        services = Collections.unmodifiableSortedMap(new TreeMap<>(services));
    }

    public static ServiceIdentity of(StateMachine machine) {
        SortedMap<String, List<Integer>> services = new TreeMap<>();
        machine.versionedServices().forEach(service -> services.put(service.name(), service.versions()));
        return new ServiceIdentity(services);
    }

    /** The name that identifies the application; empty unless it has exactly one versioned service. */
    public String name() {
        return services.size() == 1 ? services.firstKey() : "";
    }

    /** The versions of the service {@link #name()}. */
    public List<Integer> versions() {
        return services.getOrDefault(name(), List.of());
    }

    /**
     * Stores this service in the data directory.
     *
     * @throws ConfigException if a different service has run in that directory
     */
    public void checkAndStore(ReplicaFolder folder) {
        ServiceIdentity before = read(folder);
        if (conflictsWith(before)) {
            throw new ConfigException(
                    folder.service().toString(),
                    "",
                    "this replica ran the service \"" + before.name() + "\", and \"" + name()
                            + "\" cannot use its state. Start it with the original service. If only the name"
                            + " has changed, stop all replicas and delete this file in each data directory");
        }
        if (!equals(before)) {
            DurableFile.write(folder.service(), (text() + "\n").getBytes(StandardCharsets.UTF_8));
        }
    }

    /** Returns whether both services have names and the names differ. */
    boolean conflictsWith(ServiceIdentity other) {
        return !name().isEmpty() && !other.name().isEmpty() && !name().equals(other.name());
    }

    String text() {
        StringBuilder text = new StringBuilder();
        services.forEach((name, versions) -> {
            text.append(text.isEmpty() ? "" : ",").append(name);
            versions.forEach(version -> text.append(' ').append(version));
        });
        return text.toString();
    }

    /**
     * Parses the result of {@link #text}.
     *
     * @throws NumberFormatException if a version is not a number
     */
    static ServiceIdentity parse(String text) {
        SortedMap<String, List<Integer>> services = new TreeMap<>();
        for (String service : text.split(",", -1)) {
            String[] words = service.strip().split(" ", -1);
            if (!words[0].isEmpty()) {
                services.put(
                        words[0],
                        Arrays.stream(words).skip(1).map(Integer::valueOf).toList());
            }
        }
        return new ServiceIdentity(services);
    }

    /** Reads the service that last ran in the data directory. */
    public static ServiceIdentity read(ReplicaFolder folder) {
        if (!Files.exists(folder.service())) {
            return UNNAMED;
        }
        try {
            return parse(Files.readString(folder.service()));
        } catch (IOException | NumberFormatException e) {
            throw new StorageFailure(
                    folder.service() + " cannot be read: " + e + "; delete it, and the next start recreates it", e);
        }
    }

    /** Describes the service for use in a message. */
    @Override
    public String toString() {
        return name().isEmpty()
                ? "a service without a name"
                : "the service \"" + name() + "\" in versions " + versions();
    }
}
