package io.pbft.guest.machine;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.linux.Guest;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.SocketInput;
import io.pbft.guest.wire.SocketOutput;
import io.pbft.protocol.wire.WireReader;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Everything that happens to a guest in one step. The first execution and a replay both call {@link #execute}.
 *
 * @param outputBytesMax the space in the result for the output of the guest, including a header for each connection
 * @param signal the signal to send, or 0
 * @param sessionSerial the session that receives output, or 0
 * @param endedSessions the sessions whose connections are closed
 */
record LogEntry(
        long timeMillis,
        Digest seed,
        long instructionBudget,
        int outputBytesMax,
        int signal,
        int client,
        int sessionSerial,
        List<SocketInput> inputs,
        List<Integer> blockedConnections,
        List<Integer> endedSessions) {
    /** The number of bytes that a guest can change, send or receive for the cost of one instruction. */
    static final int BYTES_PER_INSTRUCTION = 4;

    private static final int CONNECTION_CHARGE = 100;
    private static final int BLOCKED_CHARGE = 20;

    /**
     * The outcome of a log entry.
     *
     * @param truncated whether more output was ready than a result can carry
     */
    record StepOutcome(long instructions, List<SocketOutput> outputs, boolean truncated) {}

    /** Returns the session that owns a connection of the guest's kernel. */
    static int sessionSerialOf(long id) {
        return (int) (id >>> Integer.SIZE);
    }

    private long kernelConnectionId(int connection) {
        return (long) sessionSerial << Integer.SIZE | connection;
    }

    /** Returns an entry that kills the process instead of running it. */
    LogEntry asKill() {
        return new LogEntry(
                timeMillis,
                seed,
                0,
                outputBytesMax,
                Guest.SIGKILL,
                client,
                sessionSerial,
                inputs,
                blockedConnections,
                endedSessions);
    }

    /** Returns the guest's instructions, plus the cost of handling the inputs and outputs. */
    long cost(StepOutcome effect) {
        long bytes = inputs.stream().mapToLong(input -> input.data().size()).sum()
                + effect.outputs().stream()
                        .mapToLong(output -> output.data().size())
                        .sum();
        return effect.instructions()
                + bytes / BYTES_PER_INSTRUCTION
                + (long) CONNECTION_CHARGE * (inputs.size() + effect.outputs().size())
                + (long) BLOCKED_CHARGE * blockedConnections.size();
    }

    StepOutcome execute(Guest guest) {
        if (signal != 0) {
            guest.sendSignal(signal);
        }
        // The connections that appear in the result, with the input that each has accepted.
        SortedMap<Integer, Integer> accepted = new TreeMap<>();
        List<SocketOutput> outputs = new ArrayList<>();
        for (SocketInput input : inputs) {
            long id = kernelConnectionId(input.connection());
            if (input.port() != 0 && !guest.connect(id, input.port(), client)) {
                outputs.add(new SocketOutput(input.connection(), 0, 0, Bytes.EMPTY, SocketOutput.End.REFUSED));
                continue;
            }
            int count = input.data().isEmpty()
                    ? 0
                    : guest.sendInput(id, input.data().toByteArray());
            if (input.end() == SocketInput.End.CLOSE) {
                guest.close(id);
                continue;
            }
            if (input.end() == SocketInput.End.SHUTDOWN && count == input.data().size()) {
                guest.endInput(id);
            }
            accepted.put(input.connection(), count);
        }
        if (!endedSessions.isEmpty()) {
            List.copyOf(guest.connections()).stream()
                    .filter(id -> endedSessions.contains(sessionSerialOf(id)))
                    .forEach(guest::close);
        }
        long instructions = instructionBudget == 0
                ? 0
                : guest.run(instructionBudget, timeMillis, seed.toBytes().toByteArray());
        boolean truncated = collectOutput(guest, accepted, outputs);
        return new StepOutcome(instructions, outputs, truncated);
    }

    /** Adds the session's output, and returns whether some of it did not fit. */
    private boolean collectOutput(Guest guest, SortedMap<Integer, Integer> accepted, List<SocketOutput> outputs) {
        SortedSet<Integer> skipped = new TreeSet<>(blockedConnections);
        List<Integer> ready = new ArrayList<>();
        for (long id : guest.connectionsWithOutput()) {
            if (sessionSerialOf(id) == sessionSerial && !skipped.contains((int) id)) {
                ready.add((int) id);
            }
        }
        // Start at a different connection in each step, so that a large response cannot starve the others.
        Collections.rotate(ready, (int) seed.prefix());
        int space = outputBytesMax - SocketOutput.HEADER_BYTES;
        int served = 0;
        for (; served < Math.min(ready.size(), GuestLimits.STEP_CONNECTIONS_MAX) && space > 0; served++) {
            int connection = ready.get(served);
            long id = kernelConnectionId(connection);
            byte[] data = guest.takeOutput(id, space);
            space -= data.length + SocketOutput.HEADER_BYTES;
            SocketOutput.End end = SocketOutput.End.NONE;
            if (guest.isOutputEnded(id)) {
                end = guest.isSocketClosed(id) ? SocketOutput.End.CLOSE : SocketOutput.End.SHUTDOWN;
            }
            Integer count = accepted.remove(connection);
            outputs.add(new SocketOutput(
                    connection, count == null ? 0 : count, guest.inputCapacity(id), Bytes.wrap(data), end));
            if (end == SocketOutput.End.CLOSE) {
                guest.close(id);
            }
        }
        accepted.forEach((connection, count) -> outputs.add(new SocketOutput(
                connection,
                count,
                guest.inputCapacity(kernelConnectionId(connection)),
                Bytes.EMPTY,
                SocketOutput.End.NONE)));
        return (served > 0 && space <= 0) || served < ready.size();
    }

    Bytes encode() {
        return FieldCodec.encode(out -> {
            out.i64(timeMillis);
            out.digest(seed);
            out.i64(instructionBudget);
            out.u32(outputBytesMax);
            out.u8(signal);
            out.u32(client);
            out.u32(sessionSerial);
            FieldCodec.putList(out, inputs, input -> input.put(out));
            FieldCodec.putList(out, blockedConnections, out::u32);
            FieldCodec.putList(out, endedSessions, out::u32);
        });
    }

    static LogEntry read(WireReader in) {
        return new LogEntry(
                in.i64("time"),
                in.digest("seed"),
                in.i64("budget"),
                FieldCodec.readNonNegativeInt(in, "output"),
                in.u8("signal", 0xFF),
                FieldCodec.readNonNegativeInt(in, "client"),
                FieldCodec.readNonNegativeInt(in, "serial"),
                FieldCodec.readList(in, "inputs", GuestLimits.STEP_CONNECTIONS_MAX, () -> SocketInput.read(in)),
                FieldCodec.readList(
                        in, "blocked", GuestLimits.CONNECTIONS_MAX, () -> FieldCodec.readNonNegativeInt(in, "blocked")),
                FieldCodec.readList(
                        in, "ended", GuestLimits.SESSIONS_MAX + 1, () -> FieldCodec.readNonNegativeInt(in, "ended")));
    }
}
