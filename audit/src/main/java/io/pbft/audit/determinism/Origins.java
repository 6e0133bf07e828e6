package io.pbft.audit.determinism;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.FieldInsnNode;
import org.objectweb.asm.tree.LdcInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.TypeInsnNode;
import org.objectweb.asm.tree.analysis.Frame;
import org.objectweb.asm.tree.analysis.SourceInterpreter;
import org.objectweb.asm.tree.analysis.SourceValue;

/** Traces a value through local variables and copies on the stack to the instruction that produced it. */
final class Origins extends SourceInterpreter {
    private final Map<AbstractInsnNode, Set<AbstractInsnNode>> elements = new HashMap<>();
    private int parameters;

    Origins() {
        super(Opcodes.ASM9);
    }

    @Override
    public SourceValue copyOperation(AbstractInsnNode instruction, SourceValue value) {
        return value;
    }

    /** No instruction produces a parameter, so this artificial one records its type and position. */
    static final class Parameter extends FieldInsnNode {
        final int position;

        Parameter(Type type, int position) {
            super(Opcodes.GETFIELD, "", "", type.getDescriptor());
            this.position = position;
        }
    }

    @Override
    public SourceValue newParameterValue(boolean isInstanceMethod, int local, Type type) {
        return new SourceValue(type.getSize(), new Parameter(type, parameters++));
    }

    @Override
    public SourceValue ternaryOperation(
            AbstractInsnNode store, SourceValue array, SourceValue index, SourceValue value) {
        array.insns.forEach(
                it -> elements.computeIfAbsent(it, key -> new HashSet<>()).addAll(value.insns));
        return super.ternaryOperation(store, array, index, value);
    }

    /** Returns a descriptor for each possible value of a call's top operands, or a quote and the text for a constant. */
    List<String> describe(Frame<SourceValue> frame, int count, String descriptor) {
        boolean hasVarargs = descriptor.contains("[Ljava/lang/Object;)");
        return IntStream.range(0, count)
                .boxed()
                .flatMap(depth -> frame.getStack(frame.getStackSize() - 1 - depth).insns.stream()
                        .flatMap(it -> hasVarargs && depth == 0
                                ? elements.getOrDefault(it, Set.of()).stream()
                                : Stream.of(it)))
                .map(Origins::describe)
                .sorted()
                .toList();
    }

    private static String describe(AbstractInsnNode origin) {
        if (origin instanceof LdcInsnNode constant) {
            return "\"" + constant.cst;
        } else if (origin instanceof FieldInsnNode field) {
            return field.desc;
        } else if (origin instanceof MethodInsnNode call) {
            return Type.getReturnType(call.desc).toString();
        } else if (origin instanceof TypeInsnNode named && origin.getOpcode() != Opcodes.INSTANCEOF) {
            return (origin.getOpcode() == Opcodes.ANEWARRAY ? "[" : "") + Type.getObjectType(named.desc);
        }
        return origin.getOpcode() == Opcodes.NEWARRAY || origin.getOpcode() == Opcodes.MULTIANEWARRAY ? "[" : "";
    }
}
