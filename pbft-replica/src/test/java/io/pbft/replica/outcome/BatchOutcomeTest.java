package io.pbft.replica.outcome;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class BatchOutcomeTest {
    private static final Effect.Execute BATCH =
            new Effect.Execute(7, 0, Digest.of(Bytes.utf8("batch")), List.of(), ResultBudget.UNBOUNDED);

    private static BatchOutcome outcome(int calls, Bytes value) {
        Input.Result result = new Input.Result(
                Outcome.EXECUTED, Bytes.utf8("r"), List.of(new Input.Event(Bytes.utf8("e"), Bytes.utf8("b"))));
        Input.TimerResult timer =
                new Input.TimerResult(8, Bytes.utf8("t"), new Input.Result(Outcome.FAILED, Bytes.utf8("f")));
        SortedMap<Bytes, Optional<Bytes>> writes =
                new TreeMap<>(Map.of(Bytes.utf8("d"), Optional.empty(), Bytes.utf8("k"), Optional.of(value)));
        return new BatchOutcome(
                new Input.Executed(7, List.of(result), 5, List.of(timer), 9, List.of(1)),
                Collections.nCopies(calls, new BatchOutcome.CallWrites(-1, writes)),
                new TreeMap<>(Map.of(Bytes.utf8("s"), Optional.of(Bytes.utf8("x")))));
    }

    /** The digest is replicated state, so it must never change. */
    @Test
    void encodingIsFixed() {
        BatchOutcome outcome = outcome(1, Bytes.utf8("v"));
        OutcomeRecord record = outcome.encode(BATCH);
        assertThat(BatchOutcome.decode(record)).isEqualTo(outcome);
        assertThat(record.digest().toHex())
                .isEqualTo("290f47c172423047dad5b904d2f50ba8d1e818c902c6155f1897c16a2b676897");
    }

    @Test
    void largeOutcomeSurvivesBothPasses() {
        BatchOutcome outcome = outcome(50, Bytes.utf8("0123456".repeat(20_000)));
        OutcomeRecord record = outcome.encode(BATCH);
        assertThat(record.encoding().size())
                .isEqualTo(outcome(50, Bytes.EMPTY).encode(BATCH).encoding().size() + 7_000_000);
        assertThat(BatchOutcome.decode(record)).isEqualTo(outcome);
    }
}
