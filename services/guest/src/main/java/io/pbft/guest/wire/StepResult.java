package io.pbft.guest.wire;

import io.pbft.crypto.Bytes;
import java.util.List;

/**
 * The result of a {@link GuestRequest.Step}.
 *
 * @param executed false if the step did not run; see {@link #OUT_OF_SEQUENCE} and {@link #DEFERRED}
 * @param hasMoreWork whether the guest has work or output left, so that the next step should follow immediately
 * @param millisUntilTimer the time until the guest's next timer is due
 */
public record StepResult(boolean executed, boolean hasMoreWork, int millisUntilTimer, List<SocketOutput> outputs) {
    /** The session has expired, or the step's number is not the next one. */
    public static final StepResult OUT_OF_SEQUENCE = new StepResult(false, false, 0, List.of());

    /** The guest cannot run in this batch. The limits count batches, so the step should be sent again immediately. */
    public static final StepResult DEFERRED = new StepResult(false, true, 0, List.of());

    /** The encoded size of a result without outputs. */
    public static final int HEADER_BYTES = 10;

    public StepResult {
        outputs = List.copyOf(outputs);
    }

    public Bytes encode() {
        return FieldCodec.encode(out -> {
            out.bool(executed);
            out.bool(hasMoreWork);
            out.u32(millisUntilTimer);
            FieldCodec.putList(out, outputs, output -> output.put(out));
        });
    }

    public static StepResult decode(Bytes bytes) {
        return FieldCodec.decode(
                bytes,
                in -> new StepResult(
                        in.bool("executed"),
                        in.bool("busy"),
                        FieldCodec.readNonNegativeInt(in, "wait"),
                        FieldCodec.readList(
                                in, "outputs", 2 * GuestLimits.STEP_CONNECTIONS_MAX, () -> SocketOutput.read(in))));
    }
}
