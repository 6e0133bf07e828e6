package io.pbft.simulator.node;

import io.pbft.crypto.Signer;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.service.JarVersion;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.workload.QuotaApplication;
import io.pbft.simulator.workload.UnusedJarApplication;
import java.util.List;
import java.util.Optional;

/** Activates versions of the application, and sets storage quotas. Not thread-safe. */
final class ServiceTasks {
    private final World world;
    private final AdministratorNode admin;
    private final Optional<OperatorProposals> proposals;
    private long settingsRevision;

    /** The index of the last of the application's jars to be activated. */
    private int jarIndex;

    ServiceTasks(World world, AdministratorNode admin, Optional<OperatorProposals> proposals) {
        this.world = world;
        this.admin = admin;
        this.proposals = proposals;
    }

    static boolean handles(AdminTask task) {
        return task.kind() == NodeFault.Kind.ACTIVATE_VERSION || task.kind() == NodeFault.Kind.SET_QUOTA;
    }

    void poll(AdminTask task) {
        if (task.kind() == NodeFault.Kind.SET_QUOTA) {
            setQuota(task.targetId());
        } else if (activatesJars(task)) {
            activateNextJar(task);
        } else {
            activateVersion(0, 0);
        }
    }

    void onResult(AdminTask task, AdminResult.ChangeResult result) {
        if (task.kind() == NodeFault.Kind.SET_QUOTA) {
            onQuotaResult(result);
        } else if (result.verdict() == AdminResult.Verdict.DONE) {
            onActivationResult(task, result);
        }
    }

    private void onActivationResult(AdminTask task, AdminResult.ChangeResult result) {
        if (activatesJars(task)) {
            jarIndex++;
        } else if (result.number() >= task.targetId()) {
            admin.completeTask();
        } else {
            activateVersion(Math.toIntExact(result.number()), task.targetId());
        }
    }

    /** Handles a failed operation. Only activations fail. */
    void onFailure(AdminTask task) {
        if (activatesJars(task)) {
            // Usually an earlier attempt succeeded. If the migration threw, the remaining activations fail too.
            jarIndex++;
        } else {
            // Either an earlier attempt succeeded, or a migration threw and would again.
            admin.completeTask();
        }
    }

    private boolean activatesJars(AdminTask task) {
        return task.kind() == NodeFault.Kind.ACTIVATE_VERSION
                && !world.application().jars().isEmpty()
                && !(world.application() instanceof UnusedJarApplication);
    }

    /** Activates the pinned jars one at a time, up to the task's version. */
    private void activateNextJar(AdminTask task) {
        List<JarVersion> jars = world.application().jars();
        if (jarIndex + 1 == jars.size() || jars.get(jarIndex).version() >= task.targetId()) {
            admin.completeTask();
            admin.pollForCurrentTask();
            return;
        }
        Action.ChangeJar change =
                new Action.ChangeJar(jars.get(jarIndex + 1), jars.get(jarIndex).digest());
        if (proposals.isPresent()) {
            admin.submit(proposals.get().propose(List.of(change)));
        } else {
            List<Signer> signers = admin.chooseSigners(jarIndex);
            admin.submit(new JarChange(change, EraPlanBuilder.expiryMillis(world)).approve(world.clusterId(), signers));
        }
    }

    /** Activates an application version, or only queries the active version if {@code to} is 0. */
    private void activateVersion(int from, int to) {
        String service = world.application().versionedService();
        if (proposals.isPresent() && to > 0) {
            admin.submit(proposals.get().propose(List.of(new Action.ActivateService(service, from, to))));
            return;
        }
        ServiceChange change = to == 0
                ? ServiceChange.activeVersionQuery(service, EraPlanBuilder.expiryMillis(world))
                : new ServiceChange(service, from, to, EraPlanBuilder.expiryMillis(world));
        admin.submit(change.approve(world.clusterId(), admin.chooseSigners(to)));
    }

    private void setQuota(int client) {
        admin.submit(new QuotaChange(
                        settingsRevision, client, QuotaApplication.QUOTA_BYTES, EraPlanBuilder.expiryMillis(world))
                .approve(world.clusterId(), admin.chooseSigners(client)));
    }

    /** A change is outdated only if an earlier attempt of the same task has succeeded. */
    private void onQuotaResult(AdminResult.ChangeResult result) {
        if (result.verdict() == AdminResult.Verdict.DONE || result.verdict() == AdminResult.Verdict.OUTDATED) {
            settingsRevision = result.number();
            admin.completeTask();
        }
    }
}
