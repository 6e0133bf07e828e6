package io.pbft.simulator;

import static io.pbft.simulator.CharterScenario.require;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.service.Service;
import java.util.List;

/** The steps of {@link CharterScenario} in which organizations use their grants and try to exceed them. */
record GrantSteps(CharterScenario scenario, CharterCluster cluster, CharterModel model) {
    private static final int QUOTA_BYTES = 1_000;

    void exceedPermissions() {
        add("b", Rights.ALL);
        grant("b", Rights.ALL, 8, 100);
        add("b", Rights.OBSERVER);
        add("b", prefix("pbft/guests"));
        alone("b", "b", new Action.AddClient(client("c", Rights.ALL), 0));
        alone("c", "b", new Action.AddClient(client("b", Rights.ALL), 0));
        rotate("b", 0, Rights.ALL);
        rotate("b", 1, Rights.ALL);
        claimForeignKey();
        add("b", Rights.ALL);
        int narrow = add("b", prefix("b/x"));
        grant("b", prefix("b/"), 8, 100);
        add("b", Rights.ALL);
        add("b", prefix("b"));
        rotate("b", narrow, prefix("b/xy"));
        grant("b", new Rights(true, List.of()), 8, 100);
        add("b", new Rights(true, List.of()));
        scenario.enact(new Action.WithdrawGrant("b"));
        add("b", new Rights(true, List.of()));
    }

    /** B copies the key and its proof from a request of c. Replicas drop such a request without a reply. */
    private void claimForeignKey() {
        ClientRecord client = client("b", Rights.ALL);
        Proposal proposal = scenario.propose(
                new Action.UseGrant("b", use("c", client).keyProof()), new Action.AddClient(client, 0));
        scenario.operate(CharterScenario.OPERATOR, new AdminOperation.SubmitProposal(approve("b", proposal)));
        cluster.sleepUntil(cluster.nowMillis() + 500);
        scenario.checkState();
    }

    void exceedLimits() {
        grant("d", Rights.ALL, 1, 3);
        alone("d", "d", new Action.AddClient(client("d", Rights.ALL), 1 << 20));
        int first = add("d", Rights.ALL);
        add("d", Rights.ALL);
        require(write(first), "a client cannot use its grant");
        require(!call(first, Service.prefix("other")), "a client uses a service outside its grant");
        scenario.decide(approve("d", scenario.propose(new Action.RevokeClient(first, "d"))));
        int second = add("d", Rights.ALL);
        rotate("d", second, Rights.ALL);
        rotate("d", second, Rights.ALL);
        grant("d", Rights.ALL, 1, 3);
        require(!write(second), "an organization exceeds its quota by replacing a client");
    }

    void exceedOperations() {
        grant("c", only("store/A", "store/B"), 8, 100);
        add("c", Rights.ALL);
        add("c", only("store/A", "store/C"));
        add("c", only("store/B"));
        grant("c", only("store/A"), 8, 100);
    }

    private static Rights only(String... operations) {
        return Rights.ALL.withOperations(List.of(operations));
    }

    void beforeExpulsion() {
        grant("a", Rights.ALL, 8, 100);
        add("a", Rights.ALL);
        scenario.enact(new Action.AddClient(client("", Rights.OBSERVER), 0));
        scenario.decide(approve("a", scenario.propose(new Action.RevokeClient(model.clients.lastKey(), ""))));
    }

    void afterReadmission() {
        add("a", Rights.ALL);
    }

    /** Writes more than half of the quota. */
    private boolean write(int client) {
        KvOperation put = new KvOperation.Put(Bytes.utf8("key " + client), Bytes.wrap(new byte[QUOTA_BYTES / 2]));
        return call(client, Service.prefix("store").concat(put.encode()));
    }

    private boolean call(int client, Bytes operation) {
        return scenario.reply(cluster.submit(
                                client,
                                scenario.signer(model.clients.get(client).key()),
                                operation))
                        .outcome()
                == Outcome.EXECUTED;
    }

    private void grant(String name, Rights rights, int clientsMax, int changesMax) {
        scenario.enact(
                new Action.SetGrant(new Grant(name, List.of("store"), rights, QUOTA_BYTES, clientsMax, changesMax)));
    }

    /** Returns the highest ID of an active client afterwards. */
    private int add(String name, Rights rights) {
        alone(name, name, new Action.AddClient(client(name, rights), 0));
        return model.clients.lastKey();
    }

    private void rotate(String name, int id, Rights rights) {
        alone(name, name, new Action.UpdateClient(id, model.clients.get(id), client(name, rights)));
    }

    private void alone(String approver, String grantee, Action change) {
        ClientRecord client =
                change instanceof Action.AddClient add ? add.client() : ((Action.UpdateClient) change).after();
        scenario.decide(approve(approver, scenario.propose(use(grantee, client), change)));
    }

    private Action.UseGrant use(String name, ClientRecord client) {
        return Action.UseGrant.signedBy(scenario.signer(client.key()), cluster.genesis.clusterId(), name);
    }

    private Proposal.Approved approve(String name, Proposal proposal) {
        return CharterScenario.approve(
                proposal, List.of(scenario.signer(model.organizations.get(name).approval())));
    }

    private ClientRecord client(String owner, Rights rights) {
        return new ClientRecord(scenario.newKey(), "", owner, rights);
    }

    private static Rights prefix(String prefix) {
        return new Rights(false, List.of(Bytes.utf8(prefix)));
    }
}
