package io.pbft.guest.wire;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import java.util.List;

/**
 * The result of a {@link GuestRequest.Status}.
 *
 * @param owner the client that started the guest
 * @param launch the program, without its environment variables
 * @param lastExit why the process last ended, or empty if it has not ended since the owner started it
 * @param starts how often the program was started, including automatic restarts
 * @param instructions the instructions that the guest has executed, including the charges for system calls
 * @param unsupportedCalls the system calls that failed with {@code ENOSYS}
 */
public record GuestStatus(
        int owner,
        LaunchSpec launch,
        Phase phase,
        String lastExit,
        List<Integer> ports,
        int forwarders,
        int connections,
        long memoryBytes,
        long starts,
        long steps,
        long instructions,
        long snapshots,
        List<CallCount> unsupportedCalls) {
    private static final int LIST_MAX = 4_096;

    /** The state of the guest's process. */
    public enum Phase {
        RUNNING,
        /** The process has ended, and a later step will start it again. */
        EXITED,
        /** The owner has asked the process to end. */
        STOPPING,
        /** The process has ended at the owner's request. */
        STOPPED
    }

    /** How often the guest made the system call with this number. */
    public record CallCount(int number, long count) {}

    public Bytes encode() {
        return FieldCodec.encode(out -> {
            out.u32(owner);
            launch.put(out);
            FieldCodec.putText(out, phase.name());
            FieldCodec.putText(out, lastExit);
            FieldCodec.putList(out, ports, out::u32);
            out.u32(forwarders);
            out.u32(connections);
            List.of(memoryBytes, starts, steps, instructions, snapshots).forEach(out::i64);
            FieldCodec.putList(out, unsupportedCalls, call -> {
                out.i64(call.number());
                out.i64(call.count());
            });
        });
    }

    public static GuestStatus decode(Bytes bytes) {
        return FieldCodec.decode(bytes, GuestStatus::read);
    }

    private static GuestStatus read(WireReader in) {
        return new GuestStatus(
                FieldCodec.readNonNegativeInt(in, "owner"),
                LaunchSpec.read(in),
                Phase.valueOf(FieldCodec.readText(in, "phase")),
                FieldCodec.readText(in, "exit"),
                FieldCodec.readList(in, "ports", LIST_MAX, () -> FieldCodec.readNonNegativeInt(in, "port")),
                FieldCodec.readNonNegativeInt(in, "forwarders"),
                FieldCodec.readNonNegativeInt(in, "connections"),
                in.i64("memory"),
                in.i64("starts"),
                in.i64("steps"),
                in.i64("instructions"),
                in.i64("snapshots"),
                FieldCodec.readList(
                        in, "calls", LIST_MAX, () -> new CallCount((int) in.signedI64("call"), in.i64("count"))));
    }
}
