package io.pbft.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.protocol.validation.ParallelChecks;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The tests choose the interleaving by running a helper's task from inside one of the caller's checks. */
class ParallelChecksTest {
    private final Deque<Runnable> queue = new ArrayDeque<>();
    private final ParallelChecks checks = new ParallelChecks(queue::add, 2);
    private final List<Integer> checked = new ArrayList<>();

    @Test
    void callerRunsEveryCheckIfAllHelpersAreBusy() {
        checks.run(30, checked::add);
        queue.forEach(Runnable::run);
        assertThat(checked).isEqualTo(IntStream.range(0, 30).boxed().toList());
    }

    @Test
    void helperReturnsToTheEndOfTheQueueAfterOneChunk() {
        checks.run(30, index -> {
            if (index == 0) {
                queue.add(() -> checked.add(-1));
                for (int turn = 0; turn < 4; turn++) {
                    queue.remove().run();
                }
            }
            checked.add(index);
        });
        assertThat(checked).startsWith(4, 5, 6, 7, 8, 9, 10, 11, -1, 12, 13, 14, 15, 0);
        assertThat(checked).hasSize(31).doesNotHaveDuplicates();
    }

    @Test
    void lowestFailureWinsEvenIfAHelperFailsFirst() {
        assertThatThrownBy(() -> checks.run(30, index -> {
                    checked.add(index);
                    if (index == 0) {
                        queue.remove().run();
                    } else if (index == 2 || index == 5) {
                        throw new IllegalStateException("check " + index);
                    }
                }))
                .hasMessage("check 2");
        queue.forEach(Runnable::run);
        assertThat(checked).containsExactly(0, 4, 5, 1, 2);
    }

    @Test
    void errorOfAHelperReachesTheCaller() {
        Error error = new OutOfMemoryError("tried");
        assertThatThrownBy(() -> checks.run(30, index -> {
                    if (index == 0) {
                        queue.remove().run();
                    } else if (index == 7) {
                        throw error;
                    }
                }))
                .isSameAs(error);
    }
}
