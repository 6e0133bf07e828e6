package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * What administrators ask for. The replicated state that it is about is the protocol's own: the core answers, and no
 * application sees it.
 */
public sealed interface AdminOperation {
    /** Makes a change; answered by {@link AdminResult.Made}. */
    record Make(Change.Approved change) implements AdminOperation {}

    /**
     * Asks who is registered; answered by {@link AdminResult.Page}.
     *
     * @param from the lowest number that is asked for
     */
    record Registered(int from) implements AdminOperation {}

    /**
     * Asks who was registered then; answered by {@link AdminResult.Page}, which is empty where there never was such a number.
     *
     * @param number of a configuration
     * @param from the lowest number of a node that is asked for
     */
    record RegisteredAt(long number, int from) implements AdminOperation {}

    /** Asks for the change that made the configuration with this number; answered by {@link AdminResult.Proof}. */
    record Proof(long number) implements AdminOperation {}

    /** Lets this plan follow after the era in force; answered by {@link AdminResult.Made}. */
    record Adopt(Plan.Approved plan) implements AdminOperation {}

    /**
     * The same, but only once each replica that is new in the plan has said {@link Ready}. It takes the place of another one that
     * waits. A plan that changes nothing ends the waiting.
     */
    record Await(Plan.Approved plan) implements AdminOperation {}

    /** A replica that is to join has the state: said by itself alone ({@link Learners}); answered by {@link AdminResult.Made}. */
    record Ready() implements AdminOperation {}

    /** Asks which era is in force; answered by {@link AdminResult.Standing}. */
    record Standing() implements AdminOperation {}

    /**
     * Lets the registrations hold soon, in a cluster that ran without; answered by {@link AdminResult.Made} with the sequence
     * number after which they do. Where they hold already it does nothing.
     */
    record Begin() implements AdminOperation {}

    /**
     * Activates another version of the application's state machine, which executes this itself; answered by {@link
     * AdminResult.Made} with the version in force. Where the version asked for is 0, that is all it does.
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
        }
        return out.toBytes();
    }

    /** @throws MalformedMessage when it is none */
    static AdminOperation decode(Bytes encoding) {
        WireReader in = new WireReader(encoding);
        try {
            int code = in.u8("code", 12);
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
                default -> throw in.malformed(Reason.UNKNOWN_CODE, "code", "1 to 12", code);
            };
            in.end();
            return operation;
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
    }
}
