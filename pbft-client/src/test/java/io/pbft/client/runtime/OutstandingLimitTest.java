package io.pbft.client.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.runtime.OutstandingLimit.AcquireResult;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class OutstandingLimitTest {
    @Test
    @Timeout(60)
    void interruptedWaitForBytesReleasesItsOperationPermit() throws Exception {
        OutstandingLimit limit = new OutstandingLimit(2, 10);
        assertThat(limit.acquire(9, 0)).isEqualTo(AcquireResult.ADMITTED);
        FutureTask<AcquireResult> blocked = new FutureTask<>(() -> limit.acquire(5, Long.MAX_VALUE));
        Thread waiter = new Thread(blocked);
        waiter.start();
        while (waiter.getState() != Thread.State.TIMED_WAITING && !blocked.isDone()) {
            Thread.onSpinWait();
        }
        waiter.interrupt();
        assertThat(blocked.get()).isEqualTo(AcquireResult.INTERRUPTED);
        assertThat(limit.acquire(1, 0)).isEqualTo(AcquireResult.ADMITTED);
    }
}
