package io.pbft.zookeeper.core;

import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.jute.JuteWriter;
import io.pbft.zookeeper.mirror.TreeMirror;
import io.pbft.zookeeper.tree.Write;
import io.pbft.zookeeper.tree.internal.Errors;
import io.pbft.zookeeper.tree.internal.TreeError;
import io.pbft.zookeeper.tree.internal.TreeEvent;
import io.pbft.zookeeper.tree.internal.WriteOutcome;
import java.util.ArrayList;
import java.util.List;

/** Decodes ZooKeeper's write requests and encodes their replies. */
final class WriteRequests {
    private WriteRequests() {}

    static boolean isWrite(int opcode) {
        return switch (opcode) {
            case Opcodes.CREATE,
                    Opcodes.CREATE_2,
                    Opcodes.CREATE_CONTAINER,
                    Opcodes.CREATE_TTL,
                    Opcodes.DELETE,
                    Opcodes.SET_DATA,
                    Opcodes.SET_ACL,
                    Opcodes.MULTI,
                    Opcodes.CLOSE_SESSION -> true;
            default -> false;
        };
    }

    /** @throws TreeError if the opcode is not a supported write */
    static Write read(int opcode, JuteReader in) {
        return switch (opcode) {
            case Opcodes.CREATE -> readCreate(Write.CREATE, in, false);
            case Opcodes.CREATE_2, Opcodes.CREATE_CONTAINER -> readCreate(Write.CREATE_2, in, false);
            case Opcodes.CREATE_TTL -> readCreate(Write.CREATE_2, in, true);
            case Opcodes.DELETE -> new Write.Delete(in.string(), in.i32());
            case Opcodes.SET_DATA -> new Write.SetData(in.string(), in.buffer(), in.i32());
            case Opcodes.SET_ACL -> new Write.SetAcl(in.string(), in.acl(), in.i32());
            case Opcodes.CHECK -> new Write.Check(in.string(), in.i32());
            case Opcodes.MULTI -> readMulti(in);
            case Opcodes.CLOSE_SESSION -> new Write.CloseSession();
            default -> throw new TreeError(Errors.UNIMPLEMENTED);
        };
    }

    private static Write readCreate(int opcode, JuteReader in, boolean hasTtl) {
        return new Write.Create(opcode, in.string(), in.buffer(), in.acl(), in.i32(), hasTtl ? in.i64() : -1);
    }

    private static Write readMulti(JuteReader in) {
        List<Write> parts = new ArrayList<>();
        int opcode = in.i32();
        boolean done = in.bool();
        in.i32();
        while (!done) {
            if (opcode == Opcodes.MULTI || opcode == Opcodes.CLOSE_SESSION) {
                throw new TreeError(Errors.UNIMPLEMENTED);
            }
            parts.add(read(opcode, in));
            opcode = in.i32();
            done = in.bool();
            in.i32();
        }
        return new Write.Multi(parts);
    }

    /** Writes the body of the reply to a successful write. */
    static void encodeReply(TreeEvent event, TreeMirror mirror, JuteWriter out) {
        if (event.opcode() == Write.MULTI) {
            for (WriteOutcome outcome : event.outcomes()) {
                out.i32(outcome.opcode()).bool(false).i32(outcome.error());
                if (outcome.opcode() == Write.ERROR) {
                    out.i32(outcome.error());
                } else {
                    encodeReply(outcome, mirror, out);
                }
            }
            writeEndOfMulti(out);
        } else if (event.opcode() != Write.CLOSE_SESSION) {
            encodeReply(event.outcomes().get(0), mirror, out);
        }
    }

    static void writeEndOfMulti(JuteWriter out) {
        out.i32(-1).bool(true).i32(-1);
    }

    private static void encodeReply(WriteOutcome outcome, TreeMirror mirror, JuteWriter out) {
        if (outcome.opcode() == Write.CREATE || outcome.opcode() == Write.CREATE_2) {
            out.string(outcome.path());
        }
        boolean withStat = outcome.opcode() == Write.CREATE_2
                || outcome.opcode() == Write.SET_DATA
                || outcome.opcode() == Write.SET_ACL;
        if (withStat) {
            out.stat(outcome.node().orElseGet(() -> mirror.node(outcome.path())));
        }
    }
}
