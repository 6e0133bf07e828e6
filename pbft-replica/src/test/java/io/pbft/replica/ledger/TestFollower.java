package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/** Runs a follower on the calling thread with a manual clock, and records its reports. */
final class TestFollower implements LedgerFollower.Host {
    final AtomicLong nanos = new AtomicLong();
    final Set<CheckpointCertificate> forks = new LinkedHashSet<>();
    final Set<CheckpointCertificate> signedByRetiredKeys = new LinkedHashSet<>();
    final List<RuntimeException> corruptions = new ArrayList<>();
    final LedgerFollower follower;

    TestFollower(LedgerDirectory directory) {
        follower = new LedgerFollower(
                directory, new LedgerCopier(directory, SignedHistory.SCHEME, Runnable::run, nanos::get), this);
    }

    /** Runs until there is no more progress. */
    TestFollower follow(LedgerSource... copies) {
        return follow(List.of(copies), List.of());
    }

    TestFollower follow(List<LedgerSource> copies, List<LedgerSource> replicas) {
        for (int steps = 0; follower.step(copies, replicas); steps++) {
            assertThat(steps).isLessThan(100);
        }
        return this;
    }

    @Override
    public <T> T await(CompletableFuture<T> future) {
        return LedgerReader.await(future);
    }

    @Override
    public void onConflict(CheckpointCertificate own, CheckpointCertificate other, boolean retiredKeys) {
        (retiredKeys ? signedByRetiredKeys : forks).add(other);
    }

    @Override
    public void onCorruption(RuntimeException cause) {
        corruptions.add(cause);
    }
}
