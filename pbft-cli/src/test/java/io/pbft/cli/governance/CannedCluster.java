package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.ClientConfig;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClientQuota;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.GrantStatus;
import io.pbft.protocol.governance.Identities;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.membership.ServiceReport.Entry;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.server.net.FreePorts;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Answers administrative queries as a consortium at feature level 6 would, without any replica. Only replicas 1 and 2 have a
 * complete ledger, replica 3 has a small heap, and replica 0 misreports the limits of the bank.
 */
final class CannedCluster extends AdminConnection {
    static final PublicKey NEXT_KEY = ClusterDirectory.placeholderKey();
    static final JarVersion BANK = new JarVersion("bank", 1, Digest.of(Bytes.utf8("bank")));
    static final JarVersion NOTES = new JarVersion("notes", 1, Digest.of(Bytes.utf8("notes")));
    static final JarRules BANK_RULES = new JarRules(new WorkLimits(50_000_000, 100), 6, true, 65_536);

    private static final Rights SHOP = new Rights(false, List.of(Bytes.utf8("shop/")));
    private static final Rights OWN_ROWS = new Rights(false, List.of(Bytes.utf8("notes#cedar#")));
    private static final List<GrantStatus> GRANTS = List.of(
            new GrantStatus(new Grant("acme", List.of("kv"), SHOP, 9, 9, 9), List.of(0, 1), 2, Optional.of(0)),
            new GrantStatus(new Grant("cedar", List.of("notes"), OWN_ROWS, 9, 9, 9), List.of(), 0, Optional.empty()));

    int probeCount;
    private long era;

    CannedCluster(OrganizationDirectory own) {
        super(
                own.directory().readNewestConfig(),
                List.of(KeyFiles.readPrivate(own.directory().operatorKeyFile())),
                ClientConfig.DEADLINE);
    }

    /** Creates the directories of the four founders, and returns that of Acme. */
    static OrganizationDirectory found(Path root) throws Exception {
        Consortium orgs = new Consortium(root);
        orgs.found(FourFounders.NAMES, FreePorts.reserveOn("127.0.0.1", 4), "--threshold 3 --parameter ledger=1");
        return new OrganizationDirectory(new ClusterDirectory(orgs.dir("acme")));
    }

    void startNextEra() {
        era++;
    }

    @Override
    public RegistrySnapshot readRegistry() {
        return new RegistrySnapshot(1, 3, List.of(shop(0), shop(1)));
    }

    private static Registration shop(int id) {
        return new Registration(id, ClusterDirectory.placeholderKey(), "shop", SHOP, true, 1, "acme");
    }

    @Override
    protected <R extends AdminResult> R call(AdminOperation operation, Class<R> type) {
        return type.cast(
                switch (operation) {
                    case AdminOperation.ReadEraStatus _ ->
                        new AdminResult.EraStatus(
                                era, Digest.ZERO, 0, Digest.ZERO, 0, Optional.empty(), 0, Optional.empty(), List.of());
                    case AdminOperation.ReadSettings _ ->
                        new AdminResult.Settings(new ClusterSettings(0, 4 << 20, 3 << 20, false, Set.of()));
                    case AdminOperation.ListQuotas _ ->
                        new AdminResult.QuotaPage(List.of(new ClientQuota(0, 9, 0)), false);
                    case AdminOperation.ListReservations _ ->
                        new AdminResult.Reservations(new Identities(Map.of(), Map.of()), List.of(), false);
                    case AdminOperation.ReadChangeProof read ->
                        read.grantIndex() >= 0 && read.grantIndex() < GRANTS.size()
                                ? new AdminResult.GrantEntry(GRANTS.get((int) read.grantIndex()))
                                : new AdminResult.ChangeProof(Optional.empty());
                    case AdminOperation _ ->
                        throw new AdminException(AdminException.Reason.REJECTED, "this cluster cannot be changed");
                });
    }

    @Override
    public Map<Integer, ReplicaSummary> replicaSummaries(ClusterConfig active) {
        probeCount++;
        Map<Integer, ReplicaSummary> summaries = new TreeMap<>();
        for (int id = 0; id < 4; id++) {
            ServiceReport services = new ServiceReport(
                    List.of(
                            new Entry(FeatureLevel.SERVICE, 6, ServiceReport.BUILT_IN, ""),
                            Entry.of(BANK),
                            Entry.of(NOTES)),
                    List.of(),
                    true,
                    List.of(),
                    List.of(),
                    Map.of(
                            "bank",
                            id == 0 ? JarRules.atLevel(6, WorkLimits.DEFAULT) : BANK_RULES,
                            "notes",
                            JarRules.atLevel(5, WorkLimits.DEFAULT)),
                    List.of(),
                    "",
                    true);
            ReplicaSummary.Ledger ledger = new ReplicaSummary.Ledger(9_000, 0, 0, id == 1 || id == 2 ? 0 : 4_096);
            long heapBytes = id == 3 ? 372 << 20 : 1 << 30;
            summaries.put(
                    id,
                    new ReplicaSummary(true, Map.of(), services, Optional.of(ledger), heapBytes, NEXT_KEY.toString()));
        }
        return summaries;
    }
}
