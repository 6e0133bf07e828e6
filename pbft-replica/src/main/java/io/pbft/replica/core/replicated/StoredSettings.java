package io.pbft.replica.core.replicated;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.Optional;

/**
 * The system entry with the cluster's settings. It exists only after administrators have changed them.
 *
 * @param nextUnmeasuredKey while the state is being measured, the first key that the size does not include yet
 * @param layerChecksActivated whether administrators have activated the check for disabled services behind layers. It is
 *     encoded only if true, so the entry is unchanged until then, and release 0.4.0 halts on it afterwards
 * @param jars the pinned jar of each service that has or had one, in the order of the names. They are likewise encoded only if
 *     there are any
 */
public record StoredSettings(
        ClusterSettings settings, Bytes nextUnmeasuredKey, boolean layerChecksActivated, List<JarVersion> jars) {
    /**
     * The key of the entry. Releases before 0.4.0 skip unknown entries, so they would fetch this state and then ignore
     * the settings. They cannot parse this key, which is a truncated key of the client table, so they halt instead.
     */
    public static final Bytes KEY = Bytes.wrap(new byte[] {ClientTable.EPOCH_FLOOR_PREFIX});

    public StoredSettings {
        jars = List.copyOf(jars);
    }

    /** Returns the pinned jars in a checkpoint's entry for {@link #KEY}. */
    public static List<JarVersion> jarsIn(Optional<Bytes> entry) {
        return entry.map(value -> decode(value).jars).orElse(List.of());
    }

    public static StoredSettings decode(Bytes value) {
        WireReader in = new WireReader(value);
        StoredSettings stored = new StoredSettings(
                ClusterSettings.read(in),
                in.bytes("cursor", Limits.KEY_BYTES_MAX),
                in.remaining() > 0 && in.bool("layerChecks"),
                in.remaining() > 0 ? JarVersion.readAll(in) : List.of());
        in.requireEnd();
        return stored;
    }

    /** Returns these settings without a size, which the replicas then measure again if there is a limit. */
    public StoredSettings withoutSize() {
        return withSize(0, settings.limitBytes() > 0, Bytes.EMPTY);
    }

    public StoredSettings withSize(long stateBytes, boolean measuring, Bytes nextKey) {
        return new StoredSettings(
                new ClusterSettings(
                        settings.revision(), settings.limitBytes(), stateBytes, measuring, settings.disabled()),
                nextKey,
                layerChecksActivated,
                jars);
    }

    /** Returns whether the size includes this key. */
    public boolean sizeIncludes(Bytes key) {
        return !settings.measuring() || key.compareTo(nextUnmeasuredKey) < 0;
    }

    public Bytes encode() {
        WireWriter out = new WireWriter();
        settings.put(out);
        out.bytes(nextUnmeasuredKey);
        if (layerChecksActivated || !jars.isEmpty()) {
            out.bool(layerChecksActivated);
        }
        if (!jars.isEmpty()) {
            JarVersion.putAll(out, jars);
        }
        return out.toBytes();
    }
}
