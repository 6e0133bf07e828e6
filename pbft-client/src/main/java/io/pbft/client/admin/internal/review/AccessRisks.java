package io.pbft.client.admin.internal.review;

import static io.pbft.client.admin.internal.review.Risk.Kind.ACCESS;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Grant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Finds the clients and grants that give an organization access to the data of a different organization. */
final class AccessRisks {
    static final String ALL_DATA = " the data of all organizations.";
    static final String NEW_KEY =
            "Anyone can put a key into a proposal. Confirm each new key with its owner over a separate channel.";

    /** The permission that the guest service requires. */
    private static final Bytes GUESTS = Bytes.utf8("pbft/guests");

    /** Matches the quoted prefix of a whole table, and that of the layouts and indexes of all tables. */
    private static final Pattern SHARED_TABLE = Pattern.compile("\"([^#]+#|_)\"");

    /**
     * The keys that an organization can access, or could access, through {@code source}.
     *
     * @param services the services of a grant, or none if the scope applies in every service
     */
    private record Scope(String owner, String source, Rights rights, List<String> services) {}

    private final List<Scope> scopes = new ArrayList<>();

    /** The grants and new scopes without a prefix, which also reach the prefixes that later actions set aside. */
    private final List<Scope> unprefixed = new ArrayList<>();

    private final ClusterSnapshot snapshot;
    private final Findings findings;

    AccessRisks(ClusterSnapshot snapshot, Findings findings) {
        this.snapshot = snapshot;
        this.findings = findings;
        for (ClusterSnapshot.Client client : snapshot.clients().orElse(List.of())) {
            List<String> services = snapshot.grant(client.owner())
                    .filter(grant -> grant.clients().contains(client.id()))
                    .map(ClusterSnapshot.Grant::services)
                    .orElse(List.of());
            String source = (client.active() ? "" : "the revoked ") + "client-" + client.id();
            scopes.add(new Scope(client.owner(), source, client.rights(), services));
        }
        for (ClusterSnapshot.Grant grant : snapshot.grants().orElse(List.of())) {
            Scope scope = new Scope(grant.organization(), "its grant", grant.rights(), grant.services());
            scopes.add(scope);
            if (grant.rights().prefixes().isEmpty()
                    && grant.rights().operations().isEmpty()) {
                unprefixed.add(scope);
            }
        }
    }

    /** @param widens whether the access is new, and not already approved */
    void reviewClient(String source, ClientRecord client, boolean widens) {
        if (snapshot.cluster().charter().exists() && !client.rights().equals(Rights.OBSERVER)) {
            review(new Scope(client.owner(), source, client.rights(), List.of()), widens);
        }
    }

    void reviewGrant(Grant grant) {
        boolean isRenewal = snapshot.grant(grant.organization())
                .filter(present -> present.services().containsAll(grant.services()))
                .filter(present -> includes(present.rights(), grant.rights()))
                .isPresent();
        review(new Scope(grant.organization(), "the new grant", grant.rights(), grant.services()), !isRenewal);
    }

    private void review(Scope added, boolean widens) {
        Rights rights = added.rights();
        if (rights.prefixes().isEmpty() && !rights.operations().isEmpty()) {
            findings.explain("Only the service's code decides whose data the listed operations reach.");
            scopes.add(added);
            return;
        } else if (rights.prefixes().isEmpty()) {
            findings.riskIf(
                    widens && !isInPinnedJars(added),
                    ACCESS,
                    "A client without a prefix can " + verbs(rights)
                            + (isInPinnedJars(added)
                                    ? " the data of all organizations in " + String.join(", ", added.services())
                                            + ", as far as the service's code permits."
                                    : ALL_DATA)
                            + " To restrict a new client or grant, pass --prefix or --operation.");
        } else if (snapshot.clients().isEmpty()) {
            findings.note("The prefixes may cover the data of other organizations. To check, run 'pbft config' first.");
        }
        if (!rights.readOnly() && rights.prefixes().contains(GUESTS)) {
            findings.explain("The prefix pbft/guests permits creating guests, which run on every replica.");
        }
        reviewOverlaps(added, widens);
        if (widens) {
            unprefixed.stream()
                    .filter(earlier -> !earlier.owner().equals(added.owner()) && intrudes(earlier, added))
                    .forEach(earlier -> findings.risk(ACCESS, describeOverlap(earlier, List.of(added))));
            if (rights.prefixes().isEmpty()) {
                unprefixed.add(added);
            }
        }
        scopes.add(new Scope(added.owner(), "an earlier action", rights, added.services()));
    }

    /** The organizations have approved the code of a pinned jar, which authorizes each caller itself. */
    private boolean isInPinnedJars(Scope scope) {
        return !scope.services().isEmpty()
                && scope.services().stream()
                        .allMatch(name -> snapshot.service(name)
                                .filter(ClusterSnapshot.Service::isPinned)
                                .isPresent());
    }

    /** Reports at most one note, and one risk per organization, so that many clients cannot bury the other risks. */
    private void reviewOverlaps(Scope added, boolean widens) {
        Set<String> noted = new HashSet<>(Set.of(added.owner()));
        Set<String> warned = new HashSet<>(noted);
        List<Scope> shared = new ArrayList<>();
        for (Scope other : scopes) {
            boolean intrudes = widens && intrudes(added, other);
            if (overlap(added.rights(), other.rights()) && (intrudes ? warned : noted).add(other.owner())) {
                if (intrudes) {
                    findings.risk(ACCESS, describeOverlap(added, List.of(other)));
                } else {
                    shared.add(other);
                }
            }
        }
        if (!shared.isEmpty()) {
            findings.explain(describeOverlap(added, shared));
        }
    }

    private static String describeOverlap(Scope added, List<Scope> others) {
        return "Through " + added.source() + ", " + name(added.owner()) + " can " + verbs(added.rights()) + " data of "
                + others.stream().map(other -> name(other.owner())).collect(Collectors.joining(", "))
                + ", because the prefixes overlap with those of "
                + others.stream().map(Scope::source).distinct().collect(Collectors.joining(", ")) + ".";
    }

    /** Returns whether a scope reaches keys that were set aside for {@code other}, as opposed to a shared table. */
    private boolean intrudes(Scope added, Scope other) {
        List<Bytes> own = added.rights().prefixes();
        // Any other scope without a prefix is already a risk for all organizations.
        boolean reachesAll = own.isEmpty()
                && isInPinnedJars(added)
                && (other.services().isEmpty() || !Collections.disjoint(added.services(), other.services()));
        return other.rights().prefixes().stream()
                .filter(theirs -> !SHARED_TABLE.matcher(AsciiText.quote(theirs)).matches())
                .anyMatch(theirs -> reachesAll
                        || own.stream().anyMatch(prefix -> prefix.startsWith(theirs) || theirs.startsWith(prefix)));
    }

    /** Returns whether both rights cover a common key. */
    static boolean overlap(Rights added, Rights other) {
        return !other.equals(Rights.OBSERVER)
                && (other.prefixes().isEmpty()
                        || added.prefixes().stream().anyMatch(other::cover)
                        || other.prefixes().stream().anyMatch(added::cover));
    }

    static boolean includes(Rights before, Rights after) {
        return (after.readOnly() || !before.readOnly()) && before.coverOperationsOf(after) && coversKeys(before, after);
    }

    static boolean coversKeys(Rights before, Rights after) {
        return after.prefixes().isEmpty()
                ? before.prefixes().isEmpty()
                : after.prefixes().stream().allMatch(before::cover);
    }

    private static String verbs(Rights rights) {
        return rights.readOnly() ? "read" : "read, overwrite and delete";
    }

    static String name(String owner) {
        return owner.isEmpty() ? "no particular organization" : owner;
    }
}
