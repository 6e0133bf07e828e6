package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.Collection;
import java.util.List;
import java.util.stream.IntStream;

/** A test cluster whose administrator changes members and parameters while a client keeps sending requests. */
class ReconfigurableCluster {
    static final int ADMIN = Administrators.FIRST_ID;
    static final long HOUR = 3_600_000;

    final CoreHarness world;
    long asked;
    long number;

    ReconfigurableCluster() {
        this(CoreHarness.unbatchedParameters());
    }

    ReconfigurableCluster(ProtocolParameters parameters) {
        world = new CoreHarness(4, parameters, founders());
    }

    /** Registers eight clients, one administrator and the four initial replicas. */
    static GenesisRegistry founders() {
        CoreHarness keys = new CoreHarness(4);
        List<Registration> registered = IntStream.concat(IntStream.range(0, 8), IntStream.of(ADMIN))
                .mapToObj(id -> new Registration(
                        id,
                        signer(keys, "client " + id).publicKey(),
                        "",
                        Rights.ALL,
                        true,
                        GenesisRegistry.FIRST_CONFIGURATION_NUMBER))
                .toList();
        List<PublicKey> replicas =
                IntStream.range(0, 4).mapToObj(keys::replicaKey).toList();
        return new GenesisRegistry(1, registered, replicas);
    }

    static Signer signer(CoreHarness world, String seed) {
        return world.scheme.signer(Digest.of(Bytes.utf8(seed)).toBytes());
    }

    Plan plan(long era, ProtocolParameters parameters, int leader, int... members) {
        List<ReplicaInfo> replicas = IntStream.of(members)
                .mapToObj(id -> new ReplicaInfo(id, "host", 7_000 + id, world.replicaKey(id)))
                .toList();
        return new Plan(era, replicas, parameters, leader, world.wallMillis + HOUR);
    }

    /** Returns the initial parameters with a different checkpoint interval and window. */
    static ProtocolParameters with(int checkpointInterval, int window) {
        return CoreHarness.unbatchedParameters().toBuilder()
                .checkpointInterval(checkpointInterval)
                .window(window)
                .build();
    }

    void send(Plan plan) {
        send(new AdminOperation.AdoptPlan(approved(plan)));
    }

    Plan.Approved approved(Plan plan) {
        return plan.approve(CoreHarness.CLUSTER, List.of(signer(world, "client " + ADMIN)));
    }

    Plan.Approved waiting(Plan plan) {
        return plan.approveAsPending(CoreHarness.CLUSTER, List.of(signer(world, "client " + ADMIN)));
    }

    void send(AdminOperation operation) {
        asked++;
        Request request = new Request(ADMIN, CoreHarness.EPOCH, 1, asked, -1, List.of(operation.encode()));
        var signed = new Sealer(CoreHarness.CLUSTER, NodeId.client(ADMIN), signer(world, "client " + ADMIN))
                .seal(request)
                .message();
        for (CoreHarness.Node node : world.nodes) {
            world.inFlight.add(new CoreHarness.Envelope(NodeId.client(ADMIN), node.id, signed));
        }
    }

    Verdict adopt(Plan plan) {
        return ((AdminResult.ChangeResult) ask(new AdminOperation.AdoptPlan(approved(plan)))).verdict();
    }

    Verdict await(Plan plan) {
        return ((AdminResult.ChangeResult) ask(new AdminOperation.StagePlanForLearners(waiting(plan)))).verdict();
    }

    AdminResult ask(AdminOperation operation) {
        send(operation);
        world.deliver();
        List<Bytes> answers = world.nodes.stream()
                .flatMap(node -> node.effects(Effect.SendReplies.class).stream())
                .flatMap(reply -> reply.replies().stream())
                .filter(answer -> answer.client() == ADMIN && answer.number() == asked)
                .filter(answer -> answer.outcome() == Outcome.EXECUTED)
                .map(Effect.UnsignedReply::result)
                .distinct()
                .toList();
        assertThat(answers).hasSize(1);
        return AdminResult.decode(answers.get(0));
    }

    AdminResult.EraStatus eraStatus() {
        return (AdminResult.EraStatus) ask(new AdminOperation.ReadEraStatus());
    }

    void ask() {
        number++;
        world.submit(0, number, "operation " + number, ids(world.nodes));
    }

    /** Resends the requests that are missing from {@code executed}, as a waiting client would. */
    void askAgain(List<String> executed) {
        long lowest = 1;
        while (executed.contains("operation " + lowest)) {
            lowest++;
        }
        for (long i = lowest; i <= number; i++) {
            if (!executed.contains("operation " + i)) {
                Signed<Request> request = world.request(
                        new Request(0, CoreHarness.EPOCH, lowest, i, -1, List.of(Bytes.utf8("operation " + i))));
                for (CoreHarness.Node node : world.nodes) {
                    world.inFlight.add(new CoreHarness.Envelope(NodeId.client(0), node.id, request));
                }
            }
        }
    }

    static int[] ids(Collection<CoreHarness.Node> nodes) {
        return nodes.stream().mapToInt(node -> node.id).toArray();
    }

    void tickUntil(int max, java.util.function.BooleanSupplier done) {
        for (int i = 0; i < max && !done.getAsBoolean(); i++) {
            world.tick(1);
        }
        assertThat(done.getAsBoolean()).isTrue();
    }

    boolean inEra(long era, int... ids) {
        return IntStream.of(ids).allMatch(id -> world.node(id).era.number() == era);
    }

    void allExecutedEverything(int... ids) {
        List<String> all = IntStream.rangeClosed(1, (int) number)
                .mapToObj(i -> "operation " + i)
                .toList();
        for (int id : ids) {
            assertThat(world.node(id).executed).as("replica " + id).containsExactlyElementsOf(all);
        }
    }
}
