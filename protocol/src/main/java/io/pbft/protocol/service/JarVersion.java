package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jetbrains.annotations.ApiStatus;

/**
 * Identifies one version of a service by the jar that implements it. The genesis, proposals and the replicated state name
 * code in this form.
 *
 * @param version 1 or greater
 * @param digest the SHA-256 digest of the jar file, or {@link Digest#ZERO} if the service was retired at this version
 */
public record JarVersion(String service, int version, Digest digest) {
    /** The maximum number of services with pinned jars in a cluster, including retired ones. */
    public static final int SERVICES_MAX = 64;

    private static final int NAME_BYTES_MAX = 32;

    /** Replicas reject operations with these names, so a later release must not extend the set. */
    private static final Set<String> RESERVED_NAMES = Set.of("kv", "zookeeper", "etcd", "guest", "pbft-layers");

    /** @throws IllegalArgumentException if the name is invalid or belongs to a built-in service, or the version is below 1 */
    public JarVersion {
        if (!service.matches("[a-z0-9-]{1," + NAME_BYTES_MAX + "}")) {
            throw new IllegalArgumentException("a service's name has 1 to " + NAME_BYTES_MAX
                    + " lower-case letters, digits and hyphens, found \"" + service.replaceAll("[^ -~]", "?") + "\"");
        }
        if (RESERVED_NAMES.contains(service)) {
            throw new IllegalArgumentException("the name " + service + " belongs to a built-in service");
        }
        if (version < 1) {
            throw new IllegalArgumentException("versions begin with 1, found " + version);
        }
    }

    /** Returns the value for a service that was retired while {@code version} was active. */
    public static JarVersion retired(String service, int version) {
        return new JarVersion(service, version, Digest.ZERO);
    }

    public boolean isRetired() {
        return digest.equals(Digest.ZERO);
    }

    /** Returns a phrase such as "version 2 of the service bank". */
    public String describe() {
        return "version " + version + " of the service " + service;
    }

    /** Internal. Returns the element of {@code jars} that belongs to a service. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static Optional<JarVersion> find(List<JarVersion> jars, String service) {
        return jars.stream().filter(jar -> jar.service.equals(service)).findFirst();
    }

    /** Internal. Appends the wire encoding. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public void put(WireWriter out) {
        out.bytes(Bytes.utf8(service));
        out.u32(version);
        out.digest(digest);
    }

    /** Internal. Decodes the result of {@link #put}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static JarVersion read(WireReader in) {
        return new JarVersion(
                in.bytes("service", NAME_BYTES_MAX).toUtf8(), in.u32("version", Integer.MAX_VALUE), in.digest("jar"));
    }

    /** Internal. Appends the wire encoding of a list. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static void putAll(WireWriter out, List<JarVersion> jars) {
        out.list(jars, jar -> jar.put(out));
    }

    /** Internal. Decodes the result of {@link #putAll}. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static List<JarVersion> readAll(WireReader in) {
        return in.list("jars", SERVICES_MAX, Digest.SIZE, () -> read(in));
    }
}
