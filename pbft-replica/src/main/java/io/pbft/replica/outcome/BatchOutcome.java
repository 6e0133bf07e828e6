package io.pbft.replica.outcome;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.Supplier;

/**
 * All effects of a batch outside the core. The replicated state contains a digest of this encoding, so a change needs a
 * feature level.
 *
 * @param calls the writes of each call that has some, in the order of execution
 * @param settings the driver's system entries after the batch, with only the quotas that it changed
 */
public record BatchOutcome(
        Input.Executed executed, List<CallWrites> calls, SortedMap<Bytes, Optional<Bytes>> settings) {
    /**
     * The final value of each key that one call wrote. An empty value is a deletion.
     *
     * @param position the index of the operation. The positions of timers count down from -1
     */
    public record CallWrites(int position, SortedMap<Bytes, Optional<Bytes>> writes) {}

    public OutcomeRecord encode(Effect.Execute batch) {
        return OutcomeRecord.of(batch.seq(), batch.parentOutcome(), batch.seed(), out -> {
            out.list(executed.results(), result -> putResult(out, result));
            out.u32(executed.featureLevel());
            out.list(executed.timers(), timer -> {
                out.i64(timer.deadlineMillis());
                out.bytes(timer.operation());
                putResult(out, timer.result());
            });
            out.i64(executed.nextTimerMillis());
            out.list(executed.deferredCalls(), out::u32);
            out.list(calls, call -> {
                out.i64(call.position());
                KeptState.putChanges(out, call.writes());
            });
            KeptState.putChanges(out, settings);
        });
    }

    public static BatchOutcome decode(OutcomeRecord record) {
        WireReader in = new WireReader(record.body());
        BatchOutcome outcome = new BatchOutcome(
                new Input.Executed(
                        record.seq(),
                        readAll(in, () -> readResult(in)),
                        in.u32("featureLevel", Integer.MAX_VALUE),
                        readAll(in, () -> new Input.TimerResult(in.signedI64("deadline"), bytes(in), readResult(in))),
                        in.signedI64("nextTimer"),
                        readAll(in, () -> in.u32("deferredCall", Integer.MAX_VALUE))),
                readAll(in, () -> new CallWrites((int) in.signedI64("position"), KeptState.readChanges(in))),
                KeptState.readChanges(in));
        in.requireEnd();
        return outcome;
    }

    private static void putResult(WireWriter out, Input.Result result) {
        out.raw(result.outcome().code());
        out.bytes(result.content());
        out.list(result.events(), event -> {
            out.bytes(event.key());
            out.bytes(event.body());
        });
    }

    private static Input.Result readResult(WireReader in) {
        return new Input.Result(
                Codec.readOutcome(in), bytes(in), readAll(in, () -> new Input.Event(bytes(in), bytes(in))));
    }

    /** Copies the bytes, because a cached result outlives its outcome. */
    private static Bytes bytes(WireReader in) {
        return in.bytes("content", in.remaining()).compact();
    }

    private static <T> List<T> readAll(WireReader in, Supplier<T> reader) {
        return Collections.unmodifiableList(in.list("list", Integer.MAX_VALUE, 1, reader));
    }
}
