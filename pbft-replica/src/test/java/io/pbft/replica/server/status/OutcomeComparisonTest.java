package io.pbft.replica.server.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.service.Service;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.outcome.BatchOutcome;
import io.pbft.replica.outcome.DivergentBatch;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.status.OutcomeComparison.Fingerprints;
import io.pbft.replica.server.testing.HealthReports;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class OutcomeComparisonTest {
    private static final Input.Result OK = new Input.Result(Outcome.EXECUTED, Bytes.EMPTY);

    @Test
    void namesTheOperationAfterADeferredCallAndEscapesItsKey() {
        assertThat(compare(outcome(0, "a", "k'\n"), outcome(0, "b", "k'\n")))
                .contains("the operation 'pay' of the service 'bank' (index 1, client 7)."
                        + " It differs in the key 'k\\x27\\x0a' of the service 'bank'");
        assertThat(compare(outcome(0, "a", "k"), outcome(0, "a", "k"))).isEmpty();
    }

    @Test
    void namesATimerAndReportsKeysThatOnlyThePeerWrote() {
        assertThat(compare(outcome(-1, "a", "k"), outcome(-1, "a", "k", "extra")))
                .contains("the timer 'due' of the service 'bank'. It differs in keys that only the peer wrote");
    }

    @Test
    void limitsTheFingerprintsAndTheText() {
        String[] keys =
                IntStream.range(0, 5000).mapToObj(i -> i + "x".repeat(500)).toArray(String[]::new);
        OutcomeComparison own = outcome(0, "a", keys);
        OutcomeComparison peer = outcome(0, "b", keys);
        assertThat(own.fingerprintsFor(peer.fingerprintsFor(null)).parts()).hasSize(OutcomeComparison.PARTS_MAX);
        assertThat(compare(own, peer).orElseThrow())
                .contains("further keys", "not compared")
                .hasSizeLessThan(1500);
    }

    @Test
    void ignoresInvalidFingerprintsAndThoseOfOtherBatches() throws IOException {
        Fingerprints other = new Fingerprints(6, List.of(1), List.of());
        assertThat(outcome(0, "a").describeDifference(other)).isEmpty();
        HealthReport report = HealthReports.of(ReplicaStatus.parse("{}"), true, "", "1", 0, 0, List.of());
        Bytes frame = StatusCodec.encodeResponse(1, report, other);
        assertThat(StatusCodec.decodeResponse(frame).orElseThrow().report()).isEqualTo(report);
        assertThat(StatusCodec.decodeFingerprints(frame)).contains(other);
        for (String invalid : List.of("null", "{}", "7", "{\"calls\":[null],\"parts\":[]}")) {
            Bytes json = Bytes.utf8("{\"fingerprints\":" + invalid + "}");
            assertThat(StatusCodec.decodeFingerprints(frame.view(0, 9).concat(json)))
                    .isEmpty();
        }
    }

    private static Optional<String> compare(OutcomeComparison own, OutcomeComparison peer) {
        return own.describeDifference(peer.fingerprintsFor(own.fingerprintsFor(null)));
    }

    /** Returns a batch with a timer, a deferred call and an operation, in which one position writes the keys. */
    private static OutcomeComparison outcome(int position, String value, String... keys) {
        TreeMap<Bytes, Optional<Bytes>> writes = new TreeMap<>();
        List.of(keys).forEach(key -> writes.put(ofBank(key), Optional.of(Bytes.utf8(value))));
        var timer = new Input.TimerResult(1, new FiredTimer("bank", "due", Bytes.EMPTY).encode(), OK);
        var executed = new Input.Executed(5, List.of(OK), 5, List.of(timer), 2, List.of(0));
        var calls = List.of(new Effect.OperationCall(6, ofBank("wait")), new Effect.OperationCall(7, ofBank("pay")));
        var outcome =
                new BatchOutcome(executed, List.of(new BatchOutcome.CallWrites(position, writes)), new TreeMap<>());
        var batch = new Effect.Execute(5, 1, Digest.ZERO, calls, ResultBudget.UNBOUNDED);
        return new OutcomeComparison(new DivergentBatch(outcome.encode(batch), calls));
    }

    private static Bytes ofBank(String text) {
        return Service.prefix("bank").concat(Bytes.utf8(text));
    }
}
