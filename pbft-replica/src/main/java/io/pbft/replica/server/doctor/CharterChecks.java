package io.pbft.replica.server.doctor;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Organization;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Finds the organizations that all other members of a charter have to trust. */
public final class CharterChecks {
    private CharterChecks() {}

    /** Describes a cluster that {@code pbft restore} created from a backup with a charter. */
    public static Finding dropped(Path marker) {
        return new Finding(
                false,
                Finding.Kind.CHARTER_DROPPED.summary(),
                "The organizations and their threshold were dropped, so administrators govern the cluster.",
                "To continue under the charter, found a successor with 'pbft genesis build --backup'. To accept this"
                        + " cluster as it is, delete " + marker);
    }

    public static List<Finding> of(Charter charter, Quorum quorum) {
        List<Finding> findings = new ArrayList<>();
        for (Organization organization : charter.organizations()) {
            if (organization.replicas().size() > quorum.faulty()) {
                findings.add(new Finding(
                        false,
                        Finding.Kind.ORGANIZATION_EXCEEDS_F.summary(organization.name()),
                        "It runs replicas " + organization.replicas() + ", but f is " + quorum.faulty() + ".",
                        "Propose to add replicas of other organizations, or to replace some of its replicas."));
            }
        }
        if (charter.threshold() == 1) {
            findings.add(new Finding(
                    false,
                    Finding.Kind.SINGLE_APPROVER.summary(),
                    "The threshold is 1.",
                    "Propose a majority with: pbft org threshold --dir D N --propose FILE"));
        }
        return findings;
    }
}
