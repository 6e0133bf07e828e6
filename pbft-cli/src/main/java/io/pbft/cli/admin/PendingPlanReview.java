package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.Failures;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.internal.PendingPlan;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.crypto.PublicKey;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Keeps a pending membership change from outliving the administrator key that signed it.
 *
 * <p>Replicas verify a plan's signatures only when they receive it, so a plan signed with a stolen key would still take
 * effect after that key is rotated. The plan is therefore cancelled, unless the operator approves it by its ID. The
 * check runs before the rotation, so that an interrupted command leaves no such plan, and again after it, because the
 * old key can sign a new plan until then. If only another machine has the new key, its holder must do the second check.
 */
public final class PendingPlanReview {
    private final ClusterDirectory clusterDirectory;
    private final Optional<String> keepPendingId;
    private final PrintWriter err;
    private boolean cancelled;
    private Optional<RuntimeException> cancellationFailure = Optional.empty();

    /** @param keepPendingId the ID of the plan to sign with the new key */
    public PendingPlanReview(ClusterDirectory clusterDirectory, Optional<String> keepPendingId, PrintWriter err) {
        this.clusterDirectory = clusterDirectory;
        this.keepPendingId = keepPendingId;
        this.err = err;
    }

    boolean cancelled() {
        return cancelled;
    }

    void beforeRotation(Reconfiguration change, RegistrySnapshot now, PublicKey retiring, boolean dryRun) {
        Optional<PendingPlan> pending = change.pendingPlan();
        if (keepPendingId.isPresent() && !keepPendingId.equals(pending.map(PendingPlan::digestHex))) {
            throw CliException.failed("--keep-pending: no pending membership change has the ID " + keepPendingId.get()
                    + ". Nothing was changed. Review the current one with: pbft config --dir "
                    + clusterDirectory.path());
        }
        List<PublicKey> remaining = new ArrayList<>(now.administratorKeys());
        remaining.remove(retiring);
        if (keepPendingId.isPresent()
                || pending.isEmpty()
                || pending.get().isApprovedBy(remaining, now.requiredSignatures())) {
            return;
        }
        if (dryRun) {
            err.println("The pending membership change would be cancelled: "
                    + pending.get().describe() + ". To keep it, add --keep-pending "
                    + pending.get().digestHex());
            return;
        }
        try {
            cancel(change, pending.get());
        } catch (CliException | AdminException e) {
            // A competing change must not be able to prevent the rotation.
            cancellationFailure = Optional.of(e);
            err.println("Could not cancel the pending membership change before the rotation: " + e.getMessage());
        }
    }

    /** @param keyFiles the administrators' keys that are valid after the rotation */
    public void afterRotation(List<Path> keyFiles) {
        try (AdminSession session = AdminOptions.connect(clusterDirectory, keyFiles)) {
            Reconfiguration change = session.reconfiguration(err);
            RegistrySnapshot now = session.readRegistry();
            Optional<PendingPlan> pending = change.pendingPlan();
            if (change.isPlanCommitted()) {
                err.println("Note: a reconfiguration was already committed and cannot be cancelled. The replicas are"
                        + " now " + change.awaitCommittedEra().era().members().ids() + ".");
            } else if (pending.isEmpty()) {
                return;
            } else if (pending.get().isApprovedBy(now.administratorKeys(), now.requiredSignatures())) {
                err.println("A membership change signed by another administrator is still pending: "
                        + pending.get().describe() + ".");
            } else if (keepPendingId.equals(pending.map(PendingPlan::digestHex))) {
                change.signPendingAgain();
                err.println("Signed the pending membership change with the new key: "
                        + pending.get().describe() + ".");
            } else {
                cancel(change, pending.get());
            }
        } catch (CliException | AdminException e) {
            throw uncancelledPlanError(e, "Check with 'pbft config', and run 'pbft member cancel' if one is pending");
        }
    }

    /**
     * Takes the place of {@link #afterRotation} if the old key signed its own replacement and the new private key is on
     * another machine, so that this command can no longer connect.
     *
     * @throws CliException if the cancellation before the rotation failed
     */
    void afterRemoteRotation() {
        String advice = "The holder of the new key must check 'pbft config', and run 'pbft member cancel' if a"
                + " membership change signed with the old key is pending";
        if (cancellationFailure.isPresent()) {
            throw uncancelledPlanError(cancellationFailure.get(), advice);
        }
        err.println("This command cannot check the cluster without the new key. " + advice + ".");
    }

    private static CliException uncancelledPlanError(RuntimeException cause, String advice) {
        String message = "the key was rotated, but a membership change signed with the old key may still take effect: "
                + cause.getMessage() + ". " + advice;
        return Failures.exitCode(cause) == Exit.UNREACHABLE
                ? CliException.unreachable(message, cause)
                : CliException.failed(message);
    }

    private void cancel(Reconfiguration change, PendingPlan pending) {
        change.cancelPending();
        cancelled = true;
        err.println("Cancelled the pending membership change, because it was signed with the old key: "
                + pending.describe() + ". If it was yours, repeat the 'pbft member' command.");
    }
}
