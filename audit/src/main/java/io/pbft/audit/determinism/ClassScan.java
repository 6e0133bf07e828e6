package io.pbft.audit.determinism;

import io.pbft.replica.host.environment.JarEnvironment;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.objectweb.asm.Handle;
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

/** Finds the instructions of one class that use a {@link Hazard}, or that {@link OwnCodeScan} reports. */
final class ClassScan {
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
            Optional<OwnCodeScan.Difference> override = isOwn ? ownCode.ofOverride(method) : Optional.empty();
            for (int i = 0; i < frames.length; i++) {
                AbstractInsnNode instruction = method.instructions.get(i);
                for (String member : usedMembers(instruction).toList()) {
                    Hazard.of(member, topic -> environment.fixes(topic, type.name))
                            .ifPresent(hazard -> {
                                String warning = location(type, method, instruction) + shortName(member) + " "
                                        + hazard.explanation;
                                warnings.add(warning);
                                if (hazard.isRisk() && isOwn) {
                                    risks.add(warning);
                                }
                            });
                }
                if (isOwn && frames[i] != null && instruction.getOpcode() >= 0) {
                    Stream.concat(override.stream(), ownCode.ofInstruction(method, i, frames, origins).stream())
                            .forEach(found -> {
                                String note = location(type, method, instruction) + found.text();
                                notes.add(note);
                                if (found.isRisk()) {
                                    risks.add(note);
                                }
                            });
                    override = Optional.empty();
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

    /** Returns the start of a finding, in the form of a stack trace. */
    static String location(ClassNode type, MethodNode method, AbstractInsnNode instruction) {
        AbstractInsnNode node = instruction;
        while (node != null && !(node instanceof LineNumberNode)) {
            node = node.getPrevious();
        }
        return type.name.replace('/', '.') + "." + method.name + "("
                + Objects.requireNonNullElse(type.sourceFile, "Unknown Source")
                + (node instanceof LineNumberNode number ? ":" + number.line : "") + "): ";
    }

    /** Removes the package and the descriptor. */
    static String shortName(String member) {
        return member.replaceFirst("[(:].*", "").replaceFirst(".*/", "").replaceFirst("(.*)\\.<init>", "new $1");
    }
}
