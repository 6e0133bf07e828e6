package io.pbft.replica.server.status;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.membership.ReplicaSummary;

/** The part of the {@link ClusterSettings} that a replica reports in its status. */
@JsonIgnoreProperties(ignoreUnknown = true)
public record SettingsStatus(long revision, long limitBytes, long stateBytes) {
    /** The status of a build that has no settings. */
    static final SettingsStatus UNSUPPORTED = new SettingsStatus(ReplicaSummary.NO_SETTINGS, 0, 0);

    static SettingsStatus of(ClusterSettings settings) {
        return new SettingsStatus(settings.revision(), settings.limitBytes(), settings.stateBytes());
    }
}
