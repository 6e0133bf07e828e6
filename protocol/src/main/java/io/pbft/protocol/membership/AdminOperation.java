package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * An administrative operation. Most of them act on the protocol's own replicated state, so the core executes them and
 * the application never sees them.
 */
public sealed interface AdminOperation {
    /** Applies a registration change and returns {@link AdminResult.Made}. */
    record Make(Change.Approved change) implements AdminOperation {}

    /**
     * Lists the current registrations as an {@link AdminResult.Page}.
     *
     * @param from the lowest client ID to return
     */
    record Registered(int from) implements AdminOperation {}

    /**
     * Lists the registrations of a given configuration as an {@link AdminResult.Page}. The page is empty if that
     * configuration does not exist.
     *
     * @param number the configuration number
     * @param from the lowest client ID to return
     */
    record RegisteredAt(long number, int from) implements AdminOperation {}

    /** Returns the change that created configuration {@code number} as an {@link AdminResult.Proof}. */
    record Proof(long number) implements AdminOperation {}

    /** Schedules this plan to follow the current era, and returns {@link AdminResult.Made}. */
    record Adopt(Plan.Approved plan) implements AdminOperation {}

    /**
     * Like {@link Adopt}, but waits until every new replica in the plan has sent {@link Ready}. It replaces any plan
     * that is already waiting. A plan that changes nothing cancels the wait.
     */
    record Await(Plan.Approved plan) implements AdminOperation {}

    /**
     * Reports that a learner has copied the state, and returns {@link AdminResult.Made}. Only the learner itself may
     * send it; see {@link Learners}.
     */
    record Ready() implements AdminOperation {}

    /** Returns the current era as an {@link AdminResult.Standing}. */
    record Standing() implements AdminOperation {}

    /**
     * Schedules the activation of registrations in a cluster that has run without them. Returns {@link
     * AdminResult.Made} with the sequence number after which they apply. Has no effect if they are already active.
     */
    record Begin() implements AdminOperation {}

    /**
     * Activates a different version of the application's state machine, which executes this operation itself. Returns
     * {@link AdminResult.Made} with the active version. A target version of 0 only queries the active version.
     */
    record Serve(ServiceChange.Approved change) implements AdminOperation {}

    /**
     * Lists timers; answered by {@link AdminResult.Timers}.
     *
     * @param from empty for the first page, otherwise {@link AdminResult.Timers#next} of the previous page
     */
    record ListTimers(Bytes from) implements AdminOperation {}

    /**
     * Cancels a bounded number of timers; answered by {@link AdminResult.Made} with that number. The administrator repeats
     * it until the number is 0.
     */
    record CancelTimers(TimerCancellation.Approved cancellation) implements AdminOperation {}

    /** Returns the cluster's settings as an {@link AdminResult.Settings}. */
    record ReadSettings() implements AdminOperation {}

    /** Replaces the cluster's settings, and returns {@link AdminResult.Made} with their revision. */
    record ChangeSettings(SettingsChange.Approved change) implements AdminOperation {}

    default Bytes encode() {
        WireWriter out = new WireWriter();
        if (this instanceof Make make) {
            out.u8(1);
            Change.put(out, make.change());
        } else if (this instanceof Registered registered) {
            out.u8(2);
            out.u32(registered.from());
        } else if (this instanceof Proof proof) {
            out.u8(3);
            out.i64(proof.number());
        } else if (this instanceof RegisteredAt then) {
            out.u8(4);
            out.i64(then.number());
            out.u32(then.from());
        } else if (this instanceof Adopt adopt) {
            out.u8(5);
            adopt.plan().put(out);
        } else if (this instanceof Standing) {
            out.u8(6);
        } else if (this instanceof Begin) {
            out.u8(7);
        } else if (this instanceof Serve serve) {
            out.u8(8);
            ServiceChange.put(out, serve.change());
        } else if (this instanceof Await await) {
            out.u8(9);
            await.plan().put(out);
        } else if (this instanceof Ready) {
            out.u8(10);
        } else if (this instanceof ListTimers list) {
            out.u8(11);
            out.bytes(list.from());
        } else if (this instanceof CancelTimers cancel) {
            out.u8(12);
            cancel.cancellation().put(out);
        } else if (this instanceof ReadSettings) {
            out.u8(13);
        } else if (this instanceof ChangeSettings settings) {
            out.u8(14);
            settings.change().put(out);
        }
        return out.toBytes();
    }

    /**
     * Decodes an operation.
     *
     * @throws MalformedMessage if {@code encoding} is invalid
     */
    static AdminOperation decode(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        try {
            int code = in.u8("code", 14);
            AdminOperation operation = switch (code) {
                case 1 -> new Make(Change.read(in));
                case 2 -> new Registered(in.u32("from", Integer.MAX_VALUE));
                case 3 -> new Proof(in.i64("number"));
                case 4 -> new RegisteredAt(in.i64("number"), in.u32("from", Integer.MAX_VALUE));
                case 5 -> new Adopt(Plan.Approved.read(in));
                case 6 -> new Standing();
                case 7 -> new Begin();
                case 8 -> new Serve(ServiceChange.read(in));
                case 9 -> new Await(Plan.Approved.read(in));
                case 10 -> new Ready();
                case 11 -> new ListTimers(in.bytes("from", Limits.KEY_BYTES_MAX));
                case 12 -> new CancelTimers(TimerCancellation.Approved.read(in));
                case 13 -> new ReadSettings();
                case 14 -> new ChangeSettings(SettingsChange.Approved.read(in));
                default -> throw in.malformed(Reason.UNKNOWN_CODE, "code", "1 to 14", code);
            };
            in.end();
            return operation;
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
    }
}
