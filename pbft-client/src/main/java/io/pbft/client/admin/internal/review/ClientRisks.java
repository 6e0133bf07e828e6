package io.pbft.client.admin.internal.review;

import static io.pbft.client.admin.internal.review.AccessRisks.NEW_KEY;
import static io.pbft.client.admin.internal.review.Risk.Kind.ACCESS;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Grant;
import java.util.List;
import java.util.Locale;

/** Reviews changes of clients, quotas, grants, ledger budgets and identities. */
final class ClientRisks {
    private static final String NO_QUOTA =
            "A client that writes without a quota can fill the disks of all organizations.";

    private final ClusterSnapshot snapshot;
    private final Findings findings;
    private final AccessRisks access;
    private final boolean usesGrant;

    ClientRisks(ClusterSnapshot snapshot, List<Action> actions, Findings findings) {
        this.snapshot = snapshot;
        this.findings = findings;
        this.access = new AccessRisks(snapshot, findings);
        this.usesGrant = actions.stream().anyMatch(Action.UseGrant.class::isInstance);
    }

    void review(Action.Client action) {
        switch (action) {
            case Action.AddClient add -> reviewAddition(add.client(), add.quotaBytes());
            case Action.UpdateClient update -> reviewUpdate(update.id(), update.before(), update.after());
            case Action.SetQuota set -> reviewQuota(set.id(), set.quotaBytes());
            case Action.SetGrant set -> reviewGrant(set.grant());
            case Action.RestoreIdentity restore -> reviewRestoration(restore);
            case Action.SetLedgerBudget set -> {
                if (set.bytesPerDay() == 0) {
                    findings.explain(
                            "An organization without a ledger budget can fill the disks of all organizations.");
                }
            }
            case Action.RevokeClient _, Action.WithdrawGrant _, Action.UseGrant _ -> {}
        }
    }

    private void reviewAddition(ClientRecord client, long quotaBytes) {
        explain(client);
        if (quotaBytes > 0) {
            noteSharedKeys(client.rights());
        } else if (!usesGrant && !client.rights().readOnly()) {
            findings.explain(NO_QUOTA);
        }
        access.reviewClient("a new client", client, !usesGrant);
    }

    private void reviewUpdate(int id, ClientRecord before, ClientRecord after) {
        explain(after);
        String owner = AccessRisks.name(after.owner());
        boolean keepsOwner = before.owner().equals(after.owner());
        if (!keepsOwner) {
            findings.explain("Client " + id + " and its data pass from " + AccessRisks.name(before.owner()) + " to "
                    + owner + ".");
            findings.explain("The timers that client " + id + " has set will act for " + owner
                    + ". Review them with pbft timer list, or add a new client instead.");
        }
        if (!keepsOwner || !before.key().equals(after.key())) {
            findings.explain("The holder of the key " + after.key() + " will act for " + owner
                    + " and have access to its data.");
        }
        boolean keepsAccess = keepsOwner && AccessRisks.includes(before.rights(), after.rights());
        access.reviewClient("client-" + id, after, !usesGrant && !keepsAccess);
    }

    private void explain(ClientRecord client) {
        findings.explain(NEW_KEY);
        if (client.rights().equals(Rights.OBSERVER)) {
            findings.explain("An observer reads every operation of every client, including past ones.");
        }
    }

    private void reviewQuota(int id, long quotaBytes) {
        long usedBytes = snapshot.quota(id).map(ClientQuota::usedBytes).orElse(0L);
        if (quotaBytes == 0) {
            findings.explain(NO_QUOTA);
        } else if (usedBytes >= quotaBytes) {
            findings.note(String.format(
                    Locale.ROOT, "%,d bytes are already in use, so writes that add data will fail.", usedBytes));
        } else if (snapshot.quota(id).isEmpty()) {
            snapshot.client(id).ifPresent(client -> noteSharedKeys(client.rights()));
        }
    }

    /** Replicas do not record which client wrote a key, so they credit a deletion to the client that deletes. */
    private void noteSharedKeys(Rights rights) {
        snapshot.clients().orElse(List.of()).stream()
                .filter(other -> other.active() && snapshot.quota(other.id()).isPresent())
                .filter(other -> !rights.readOnly() && !other.rights().readOnly())
                .filter(other -> AccessRisks.overlap(rights, other.rights()))
                .findFirst()
                .ifPresent(other -> findings.note("Client " + other.id()
                        + " also has a quota and may write the same keys. If one client deletes the other's data, the"
                        + " other is still charged for it."));
    }

    private void reviewGrant(Grant grant) {
        findings.explain(
                "A grant lets its organization add clients with that access and replace their keys without a vote.");
        if (snapshot.grants().isEmpty()) {
            findings.risk(
                    ACCESS,
                    "The grant may replace a narrower one or revoke clients. To check, run 'pbft config' first.");
        }
        snapshot.grant(grant.organization()).ifPresent(present -> compare(present.rights(), grant));
        List<String> revoked = snapshot.revokedClients(grant.organization(), grant::covers);
        if (!revoked.isEmpty()) {
            findings.risk(
                    ACCESS,
                    "The new grant permanently revokes " + revoked + ", because it does not cover their access.");
        }
        access.reviewGrant(grant);
    }

    private void compare(Rights before, Grant grant) {
        List<Bytes> prefixes = grant.rights().prefixes();
        if (!AccessRisks.coversKeys(before, grant.rights())) {
            findings.risk(
                    ACCESS,
                    "The new grant opens " + (prefixes.isEmpty() ? "all" : "more") + " keys to "
                            + grant.organization() + ". To keep its present access, pass --prefix for each of "
                            + before.prefixes().stream().map(AsciiText::quote).toList() + ".");
        }
        if (!before.coverOperationsOf(grant.rights())) {
            findings.risk(
                    ACCESS,
                    "The new grant opens " + (grant.rights().operations().isEmpty() ? "all" : "more")
                            + " operations to "
                            + grant.organization() + ". To keep its present access, pass --operation for each of "
                            + before.operations() + ".");
        }
        if (before.readOnly() && !grant.rights().readOnly()) {
            findings.risk(
                    ACCESS,
                    "The new grant lets " + grant.organization() + " write. To prevent that, pass --read-only.");
        }
    }

    private void reviewRestoration(Action.RestoreIdentity restore) {
        String name = restore.organization();
        findings.explain("Nothing proves that the present " + name + " is the earlier member with the identity "
                + restore.identity()
                + ", or that it was not expelled on purpose. Confirm both over a separate channel.");
        if (snapshot.clients().orElse(List.of()).stream()
                .anyMatch(client -> client.active() && client.owner().equals(name))) {
            findings.risk(
                    ACCESS,
                    name + " already has clients, and anything that they have recorded for its present identity"
                            + " loses its owner. Transfer it first.");
        }
        snapshot.identities()
                .flatMap(all -> all.obstacle(snapshot.cluster().charter(), restore))
                .ifPresent(reason -> findings.explain("As of the last 'pbft config', the proposal is invalid, because "
                        + reason + ". Do not rely on that, because identities can change until it expires."));
    }
}
