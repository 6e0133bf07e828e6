package io.pbft.audit.determinism;

import io.pbft.replica.host.environment.JarEnvironment;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.FieldInsnNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.LineNumberNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;
import org.objectweb.asm.tree.analysis.Analyzer;
import org.objectweb.asm.tree.analysis.AnalyzerException;
import org.objectweb.asm.tree.analysis.Frame;
import org.objectweb.asm.tree.analysis.SourceValue;

/** Finds the instructions of one class that use a {@link Hazard}, change a static field, or that {@link OwnCodeScan} reports. */
final class ClassScan {
    /** The methods that change a collection, an atomic variable, a string builder or a random generator. */
    private static final Pattern MUTATORS =
            Pattern.compile("java/(util/(?!regex/|Base64|logging/).*|lang/StringBu\\w+)\\."
                    + "(add|put|remove|retain|replace|clear|compute|merge|push|pop|poll|offer|set|append|next"
                    + "|getAnd|compareAnd|increment|decrement|update|accumulate)");

    private ClassScan() {}

    /**
     * @param risks also receives the warnings that need a confirmation
     * @param notes receives the findings of {@link OwnCodeScan}, which are not part of the result
     */
    static List<String> warnings(
            ClassNode type, ClassHierarchy classes, JarEnvironment environment, Set<String> risks, Set<String> notes)
            throws AnalyzerException {
        List<String> warnings = new ArrayList<>();
        OwnCodeScan ownCode = new OwnCodeScan(type, classes, environment);
        boolean isOwn = environment.isOwn(type.name);
        for (MethodNode method : type.methods) {
            Origins origins = new Origins();
            Frame<SourceValue>[] frames = new Analyzer<>(origins).analyze(type.name, method);
            String line = "";
            Optional<OwnCodeScan.Difference> override = isOwn ? ownCode.ofOverride(method) : Optional.empty();
            for (int i = 0; i < frames.length; i++) {
                AbstractInsnNode instruction = method.instructions.get(i);
                if (instruction instanceof LineNumberNode number) {
                    line = ":" + number.line;
                }
                String location = type.name.replace('/', '.') + "." + method.name + "("
                        + Objects.requireNonNullElse(type.sourceFile, "Unknown Source") + line + "): ";
                for (String member : usedMembers(instruction).toList()) {
                    Hazard.of(member, topic -> environment.fixes(topic, type.name))
                            .ifPresent(hazard -> {
                                String warning = location + shortName(member) + " " + hazard.explanation;
                                warnings.add(warning);
                                if (hazard.isRisk() && isOwn) {
                                    risks.add(warning);
                                }
                            });
                }
                if (isOwn && frames[i] != null && instruction.getOpcode() >= 0) {
                    Stream.concat(override.stream(), ownCode.ofInstruction(method, i, frames, origins).stream())
                            .forEach(found -> {
                                notes.add(location + found.text());
                                if (found.isRisk()) {
                                    risks.add(location + found.text());
                                }
                            });
                    override = Optional.empty();
                }
                if (!method.name.equals("<clinit>")) {
                    // Compilers and coverage tools put a dollar sign into the names of their caches.
                    changedStaticField(instruction, frames[i])
                            .filter(field -> !field.name.contains("$"))
                            .ifPresent(field -> warnings.add(location + "the static field "
                                    + shortName(field.owner + "." + field.name)
                                    + " changes, but a restart resets it. Store the data in the State"));
                }
            }
        }
        return warnings.stream().distinct().toList();
    }

    private static Stream<String> usedMembers(AbstractInsnNode instruction) {
        if (instruction instanceof MethodInsnNode call) {
            return Stream.of(call.owner + "." + call.name + call.desc);
        } else if (instruction instanceof FieldInsnNode field) {
            return Stream.of(field.owner + "." + field.name + ":" + field.desc);
        } else if (instruction instanceof InvokeDynamicInsnNode dynamic) {
            // The target of a method reference is an argument of its bootstrap method.
            return Stream.of(dynamic.bsmArgs)
                    .filter(Handle.class::isInstance)
                    .map(Handle.class::cast)
                    .map(target -> target.getOwner() + "." + target.getName() + target.getDesc());
        }
        return Stream.empty();
    }

    /** @param frame the operands before the instruction, or null if it is unreachable */
    private static Optional<FieldInsnNode> changedStaticField(
            AbstractInsnNode instruction, @Nullable Frame<SourceValue> frame) {
        int opcode = instruction.getOpcode();
        if (frame == null) {
            return Optional.empty();
        } else if (opcode == Opcodes.PUTSTATIC) {
            return Optional.of((FieldInsnNode) instruction);
        } else if (opcode >= Opcodes.IASTORE && opcode <= Opcodes.SASTORE) {
            return staticOperand(frame, 2);
        } else if (instruction instanceof MethodInsnNode call
                && opcode != Opcodes.INVOKESTATIC
                && MUTATORS.matcher(call.owner + "." + call.name).lookingAt()) {
            return staticOperand(frame, Type.getArgumentCount(call.desc));
        }
        return Optional.empty();
    }

    /** Returns the static field from which the operand at this depth of the stack was loaded. */
    private static Optional<FieldInsnNode> staticOperand(Frame<SourceValue> frame, int depth) {
        return frame.getStack(frame.getStackSize() - 1 - depth).insns.stream()
                .filter(source -> source.getOpcode() == Opcodes.GETSTATIC)
                .map(FieldInsnNode.class::cast)
                .findFirst();
    }

    /** Removes the package and the descriptor. */
    static String shortName(String member) {
        return member.replaceFirst("[(:].*", "").replaceFirst(".*/", "").replaceFirst("(.*)\\.<init>", "new $1");
    }
}
