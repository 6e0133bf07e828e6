package io.pbft.protocol.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.FakeSignatureScheme;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.TestCluster;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.EraProofChain;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a client with any earlier administrator keys can find the current ones, even if keys are reused. */
class SuccessionTest {
    private final FakeSignatureScheme scheme = new FakeSignatureScheme();
    private final TestCluster cluster = new TestCluster(4, 1, ProtocolParameters.DEFAULT, scheme);

    /** The history of a cluster, as its replicas store it. */
    private final class History {
        private final List<Signer> administrators = new ArrayList<>();
        private final List<Long> since = new ArrayList<>();
        private final List<Succession> successions = new ArrayList<>();
        private final List<Link> links = new ArrayList<>();
        private ClusterConfig now;
        private int number = 1;

        History(int needed, int count) {
            for (int place = 0; place < count; place++) {
                administrators.add(key(place, 0));
                since.add(1L);
            }
            this.now = cluster.config().with(known(needed));
        }

        private Administrators known(int needed) {
            return new Administrators(
                    needed, administrators.stream().map(Signer::publicKey).toList(), number);
        }

        /** Changes an administrator's key, with the approval of {@code by}. */
        void change(int place, int key, List<Signer> by) {
            number++;
            Registration next = new Registration(
                    Administrators.FIRST_ID + place,
                    key(place, key).publicKey(),
                    "",
                    Rights.ALL,
                    true,
                    since.set(place, (long) number));
            successions.add(new Succession(number, new Change(next, Long.MAX_VALUE).approve(now.clusterId(), by)));
            administrators.set(place, key(place, key));
            now = now.with(known(now.administrators().needed()));
        }

        /** Starts the next era with the same replicas. */
        void boundary(List<Signer> by) {
            Era era = now.era();
            Plan plan = new Plan(era.number() + 1, now.replicas(), now.parameters(), 0, Long.MAX_VALUE);
            long seq = era.base().seq() + 320;
            List<Signed<Checkpoint>> proof = new ArrayList<>();
            for (int id = 0; id < 3; id++) {
                Checkpoint.Boundary boundary = new Checkpoint.Boundary(seq, plan.digest());
                proof.add(cluster.sealer(NodeId.replica(id))
                        .in(era)
                        .seal(new Checkpoint(seq, Digest.ZERO, id, era.number(), Optional.of(boundary)))
                        .message());
            }
            links.add(new Link(plan.approve(now.clusterId(), by), new CheckpointCertificate(seq, Digest.ZERO, proof)));
            now = now.next(links.get(links.size() - 1));
        }

        /**
         * Returns the configuration that a client reaches from {@code known}, with limited successions per response.
         */
        ClusterConfig follow(ClusterConfig known, int shownAtOnce) {
            ClusterConfig newest = known;
            ClusterConfig from = known;
            boolean more = true;
            while (more) {
                Optional<Bytes> answer = EraProofChain.encodeResponse(
                        EraProofChain.decodeRequest(EraProofChain.encodeRequest(from))
                                .orElseThrow(),
                        links,
                        successions);
                if (answer.isEmpty()) {
                    return newest;
                }
                EraProofChain.ProofResponse all = EraProofChain.decodeResponse(answer.get());
                int shown = Math.min(shownAtOnce, all.adminKeyChanges().size());
                EraProofChain.ChainProgress reached = EraProofChain.verifyChain(
                        from,
                        new EraProofChain.ProofResponse(
                                all.proofs(), all.adminKeyChanges().subList(0, shown)),
                        scheme);
                if (reached.provenConfig().era().number() > newest.era().number()) {
                    newest = reached.provenConfig();
                }
                more = reached.isAheadOf(from);
                from = reached.cursor();
            }
            return newest;
        }
    }

    private Signer key(int place, int key) {
        return scheme.signer(
                Digest.of(Bytes.utf8("administrator " + place + ", key " + key)).toBytes());
    }

    @Test
    void changeSignedWithIntermediateKeyIsFollowed() {
        History history = new History(1, 2);
        ClusterConfig first = history.now;
        history.change(0, 1, List.of(key(0, 0)));
        history.change(1, 1, List.of(key(0, 1)));
        history.change(0, 0, List.of(key(0, 1)));
        history.boundary(List.of(key(1, 1)));
        assertThat(history.follow(first, Integer.MAX_VALUE).era()).isEqualTo(history.now.era());
    }

    /** Generates a history of up to 4 administrators with 3 keys each. {@code moments} receives each configuration. */
    private History random(Random random, List<ClusterConfig> moments) {
        int count = 1 + random.nextInt(4);
        History history = new History(1 + random.nextInt(count), count);
        moments.add(history.now);
        for (int step = 0; step < 30; step++) {
            List<Signer> by = new ArrayList<>(history.administrators);
            Collections.shuffle(by, random);
            int needed = history.now.administrators().needed();
            by = by.subList(0, needed + random.nextInt(count - needed + 1));
            if (random.nextInt(8) == 0) {
                history.boundary(by);
            } else {
                history.change(random.nextInt(count), random.nextInt(3), by);
            }
            moments.add(history.now);
        }
        history.boundary(history.administrators);
        return history;
    }

    /** Starts from every configuration in the history and follows it over several responses. */
    @Test
    @Tag("slow")
    void everyStartingPointReachesTheEndOfRandomHistories() {
        for (int seed = 0; seed < 40; seed++) {
            Random random = new Random(seed);
            List<ClusterConfig> moments = new ArrayList<>();
            History history = random(random, moments);
            for (ClusterConfig known : moments) {
                int shownAtOnce = history.administrators.size() + 1 + random.nextInt(30);
                assertThat(history.follow(known, shownAtOnce).era())
                        .as("seed %d, from %s, %d per response", seed, known.administrators(), shownAtOnce)
                        .isEqualTo(history.now.era());
                Administrators then = known.administrators();
                ClusterConfig withoutNumber = known.with(new Administrators(then.needed(), then.keys()));
                assertThat(history.follow(withoutNumber, Integer.MAX_VALUE).era())
                        .as("seed %d, from a file of an early build, %s", seed, then)
                        .isEqualTo(history.now.era());
            }
        }
    }

    @Test
    void eachOfThousandsOfChangesIsVerifiedOnce() {
        History history = new History(1, 2);
        ClusterConfig first = history.now;
        for (int change = 1; change <= 3_000; change++) {
            int place = change % 2;
            history.change(place, change / 2 % 3, List.of(history.administrators.get(place)));
        }
        history.boundary(List.of(history.administrators.get(0)));
        assertThat(verifications(first, new EraProofChain.ProofResponse(history.links, history.successions), 1))
                .isLessThan(3_010);
    }

    /** Returns the number of verifications needed to follow a response, which must lead to {@code era}. */
    private long verifications(ClusterConfig known, EraProofChain.ProofResponse shown, long era) {
        long before = scheme.verifications();
        assertThat(EraProofChain.verifyChain(known, shown, scheme)
                        .provenConfig()
                        .era()
                        .number())
                .isEqualTo(era);
        return scheme.verifications() - before;
    }

    /** This cost matters because a client verifies on the thread that serves all its operations. */
    @Test
    void repeatedChangeIsVerifiedOnce() {
        History history = new History(1, 2);
        ClusterConfig first = history.now;
        history.change(0, 1, List.of(key(1, 0)));
        history.boundary(List.of(key(1, 0)));
        Plan unsigned = new Plan(1, first.replicas(), first.parameters(), 0, Long.MAX_VALUE);
        Link lie = new Link(
                unsigned.approve(first.clusterId(), List.of(key(1, 7))),
                history.links.get(0).border());
        List<Succession> copies = Collections.nCopies(1_000, history.successions.get(0));
        assertThat(verifications(first, new EraProofChain.ProofResponse(List.of(lie), copies), 0))
                .isLessThan(10);
    }

    /**
     * Two administrators use the same key at different times. Omitting the first change makes them appear to share it.
     */
    @Test
    void omissionThatDuplicatesAKeyProvesNothing() {
        History history = new History(1, 2);
        ClusterConfig first = history.now;
        history.change(0, 1, List.of(key(0, 0)));
        Registration returned =
                new Registration(Administrators.FIRST_ID + 1, key(0, 0).publicKey(), "", Rights.ALL, true, 1);
        Succession second =
                new Succession(3, new Change(returned, Long.MAX_VALUE).approve(first.clusterId(), List.of(key(1, 0))));
        history.boundary(List.of(key(0, 1)));
        EraProofChain.ProofResponse shown = new EraProofChain.ProofResponse(history.links, List.of(second));
        assertThat(EraProofChain.verifyChain(first, shown, scheme))
                .isEqualTo(new EraProofChain.ChainProgress(first, first));
        EraProofChain.ProofResponse all =
                new EraProofChain.ProofResponse(history.links, List.of(history.successions.get(0), second));
        assertThat(EraProofChain.verifyChain(first, all, scheme).provenConfig().era())
                .isEqualTo(history.now.era());
    }

    /**
     * A Byzantine replica forges numbers and omits changes. A client recovers by reusing its initial administrators.
     */
    @Test
    void initialAdministratorsRecoverFromForgedSuccessions() {
        int misled = 0;
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            List<ClusterConfig> moments = new ArrayList<>();
            History history = random(random, moments);
            ClusterConfig first = moments.get(0);
            List<Succession> lies = new ArrayList<>();
            for (Succession one : history.successions) {
                if (random.nextInt(4) > 0) {
                    lies.add(new Succession(
                            random.nextInt(4) > 0 ? one.configuration() : random.nextInt(40), one.approved()));
                }
            }
            ClusterConfig believed = EraProofChain.verifyChain(
                            first, new EraProofChain.ProofResponse(history.links, lies), scheme)
                    .provenConfig();
            misled += history.follow(believed, Integer.MAX_VALUE).era().equals(history.now.era()) ? 0 : 1;
            assertThat(history.follow(believed.with(first.administrators()), Integer.MAX_VALUE)
                            .era())
                    .as("seed %d", seed)
                    .isEqualTo(history.now.era());
        }
        assertThat(misled).as("clients misled by forged successions").isPositive();
    }
}
