package io.pbft.replica.driver;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.protocol.Verified;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Vote;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.journal.PromiseSealer;
import io.pbft.replica.journal.ReservedVotes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;

/**
 * Signs each promise and writes it to the journal with its evidence. It sends the promise and feeds it back to the core only once
 * it is durable (persist before send). There is no other path for sending promises. Not thread-safe.
 *
 * <p>PRE-PREPAREs and PREPAREs that a durable {@link Reservation} covers do not wait for the disk. After a crash, the replica
 * neither repeats those votes nor casts different ones in their place.
 */
final class PromiseSender {
    private final ReplicaDriver driver;
    private final ReplicaDriver.Dependencies dependencies;
    private final PromiseSealer promiseSealer;
    private final ReservedVotes reservedVotes;

    PromiseSender(ReplicaDriver driver, Config config, Reservation found, ReplicaDriver.Dependencies dependencies) {
        this.driver = driver;
        this.dependencies = dependencies;
        this.promiseSealer =
                new PromiseSealer(config.self(), dependencies.sealer().in(config.era()));
        this.reservedVotes = new ReservedVotes(found);
    }

    void journalAndSend(Promise promise) {
        switch (promise) {
            case Promise.SendCommit commit -> {
                dependencies.listener().onStageEntered(commit.commit().seq(), Stage.JOURNAL);
                journalVote(promise, commit.commit());
            }
            case Promise.SendPrePrepare propose -> journalVote(promise, propose.prePrepare());
            case Promise.SendPrepare agree -> journalVote(promise, agree.prepare());
            case Promise.SendOutcome _,
                    Promise.SendCheckpoint _,
                    Promise.SendViewChange _,
                    Promise.SendNewView _,
                    Promise.EnterView _ -> sendWhenDurable(new PendingPromise(promise, Optional.empty()));
        }
    }

    private void journalVote(Promise promise, Vote vote) {
        if (vote instanceof Commit || !reservedVotes.covers(vote)) {
            sendWhenDurable(new PendingPromise(promise, reservedVotes.extensionFor(vote)));
        } else {
            PendingPromise bound = new PendingPromise(promise, Optional.empty());
            dependencies.journal().appendWithoutSync(bound.get());
            bound.run();
        }
    }

    private void sendWhenDurable(PendingPromise bound) {
        dependencies.journal().append(bound, bound);
    }

    void releaseReservation() {
        reservedVotes
                .shutdownReservation()
                .ifPresent(left ->
                        dependencies.journal().append(() -> List.of(ReservedVotes.journalEntry(left)), () -> {}));
    }

    /**
     * A promise that is being journaled. The journal's thread signs it, and the driver's thread then sends it. A
     * promise that does not wait for the disk is signed on the driver's thread.
     */
    private final class PendingPromise implements Supplier<List<JournalEntry>>, Runnable {
        private final Promise promise;
        private final Optional<Reservation> reservation;
        private Optional<Verified<?>> message = Optional.empty();

        PendingPromise(Promise promise, Optional<Reservation> reservation) {
            this.promise = promise;
            this.reservation = reservation;
        }

        @Override
        public List<JournalEntry> get() {
            PromiseSealer.SealedPromise sealed = promiseSealer.seal(promise);
            message = sealed.message();
            if (reservation.isEmpty()) {
                return sealed.entries();
            }
            List<JournalEntry> entries = new ArrayList<>(sealed.entries());
            entries.add(ReservedVotes.journalEntry(reservation.get()));
            return entries;
        }

        @Override
        public void run() {
            if (driver.isHalted() || message.isEmpty()) {
                return;
            }
            reservation.ifPresent(reservedVotes::markDurable);
            Verified<?> retained = message.get();
            try {
                reportStage(promise);
                broadcastPromise(promise, retained.message());
            } catch (Throwable cause) {
                driver.halt(cause);
            }
            driver.handle(new Input.Received(retained));
        }
    }

    private void broadcastPromise(Promise promise, Message retained) {
        if (promise instanceof Promise.SendPrePrepare propose
                && !propose.heldByBackup().isEmpty()) {
            ProposedBatch proposed = (ProposedBatch) retained;
            Map<Integer, Outline> outlines = new TreeMap<>();
            propose.heldByBackup().forEach((backup, held) -> outlines.put(backup, Outline.of(proposed, held)));
            dependencies.outbox().propose(proposed, outlines);
        } else {
            dependencies.outbox().broadcast(retained);
        }
    }

    private void reportStage(Promise promise) {
        if (promise instanceof Promise.SendPrePrepare propose) {
            dependencies.listener().onStageEntered(propose.prePrepare().seq(), Stage.PREPARE);
        } else if (promise instanceof Promise.SendPrepare agree) {
            dependencies.listener().onStageEntered(agree.prepare().seq(), Stage.PREPARE);
        } else if (promise instanceof Promise.SendCommit commit) {
            dependencies.listener().onStageEntered(commit.commit().seq(), Stage.COMMIT);
        }
    }
}
