package io.pbft.cli.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.cli.support.Failures;
import io.pbft.support.Exit;
import org.junit.jupiter.api.Test;

/** The packaged systemd unit restarts a replica after every failure except exit code 2. */
class HaltExitCodeTest {
    @Test
    void replicaThatLacksItsOwnVotesIsNotRestarted() {
        StorageFailure lostVotes = StorageFailure.damaged(StorageFailure.Part.JOURNAL, "missing votes");
        assertThat(ReplicaCommand.exitCodeOfHalt(lostVotes)).isEqualTo(Exit.USAGE);
    }

    @Test
    void replicaWithACorruptStateIsRestartedToFetchIt() {
        StorageFailure corrupt = StorageFailure.damaged(StorageFailure.Part.STATE, "corrupt");
        assertThat(ReplicaCommand.exitCodeOfHalt(corrupt)).isEqualTo(Exit.NEGATIVE_RESULT);
    }

    @Test
    void replicaThatRanOutOfMemoryIsRestartedEvenIfItWasStillStarting() {
        StorageFailure noMemory = StorageFailure.internal("the writer failed", new OutOfMemoryError());
        assertThat(ReplicaCommand.exitCodeOfHalt(noMemory)).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(Failures.exitCode(noMemory)).isEqualTo(Exit.UNREACHABLE);
    }
}
