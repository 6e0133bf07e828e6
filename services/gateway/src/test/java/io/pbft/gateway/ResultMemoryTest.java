package io.pbft.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ResultMemoryTest {
    private final ResultMemory memory = new ResultMemory(100);
    private final Answer shared = new Answer(Answer.Kind.FAILED, "error");
    private final Answer equal = new Answer(Answer.Kind.FAILED, "error");

    @Test
    void sharedAnswerCountsOnceUntilItsLastResponseStarts() {
        assertThat(memory.tryAcquire(shared, 101)).isTrue();
        assertThat(memory.tryAcquire(shared, 101)).isTrue();
        memory.release(shared, 101);
        assertThat(memory.tryAcquire(equal, 101)).isFalse();
        memory.release(shared, 101);
        assertThat(memory.tryAcquire(equal, 101)).isTrue();
    }
}
