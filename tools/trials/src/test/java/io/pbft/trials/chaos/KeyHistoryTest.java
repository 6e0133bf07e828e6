package io.pbft.trials.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import java.util.Random;
import org.junit.jupiter.api.Test;

class KeyHistoryTest {
    private static final Call READ = Call.of(Call.Kind.FAST_READ);
    private static final Call INCREMENT = Call.of(Call.Kind.INCREMENT);

    private final KeyHistory history = new KeyHistory("key");

    private static Call put(String value) {
        return new Call(Call.Kind.PUT, "", value);
    }

    private void complete(Call call, String result) {
        history.complete(history.invoke(0, call), result);
    }

    private void assertViolated() {
        assertThatThrownBy(history::check).isInstanceOf(Violation.class).hasMessageContaining("not linearizable");
    }

    @Test
    void staleReadIsRejected() {
        complete(put("a"), "");
        complete(put("b"), "");
        assertThat(history.check()).isEqualTo(2);
        complete(READ, "a");
        assertViolated();
    }

    @Test
    void writeOfUnknownOutcomeMayTakeEffectLateButOnlyOnce() {
        history.invoke(1, INCREMENT);
        complete(READ, "");
        complete(INCREMENT, "1");
        assertThat(history.check()).isEqualTo(2);
        complete(READ, "2");
        assertThat(history.check()).isEqualTo(3);
        complete(READ, "3");
        assertViolated();
    }

    @Test
    void writeOfUnknownOutcomeCannotPrecedeItsInvocation() {
        complete(READ, "a");
        history.invoke(1, put("a"));
        assertViolated();
    }

    @Test
    void twoSwapsFromTheSameValueCannotBothSucceed() {
        complete(put("a"), "");
        complete(Call.of(Call.Kind.DELETE), "true");
        int first = history.invoke(1, new Call(Call.Kind.COMPARE_AND_SET, "", "b"));
        complete(new Call(Call.Kind.COMPARE_AND_SET, "", "c"), "true");
        assertThat(history.check()).isEqualTo(3);
        history.complete(first, "true");
        assertViolated();
    }

    @Test
    void truncatedLargeValueDiffersFromTheWrittenOne() {
        Bytes stored = KvStore.expand("1.2*1000;");
        assertThat(stored.size()).isEqualTo(9_000);
        assertThat(KvStore.abbreviate(stored)).isEqualTo("1.2*1000;");
        assertThat(KvStore.abbreviate(stored.view(0, 8_991))).startsWith("corrupt");
    }

    @Test
    void poolRetainsABoundedNumberOfOperations() {
        KeyPool pool = new KeyPool("key/");
        Random random = new Random(1);
        long retired = 0;
        for (int i = 0; i < 5_000; i++) {
            pool.pick(random).invoke(0, READ);
            retired += pool.takeRested().map(KeyHistory::size).orElse(0);
        }
        long retained = pool.remaining().stream().mapToLong(KeyHistory::size).sum();
        assertThat(retained).isLessThanOrEqualTo((KeyPool.ACTIVE + KeyPool.RESTING) * KeyPool.OPERATIONS_PER_KEY);
        assertThat(retired + retained).isEqualTo(5_000);
    }
}
