package io.pbft.audit.determinism;

import io.pbft.replica.host.environment.JarEnvironment;
import io.pbft.replica.host.environment.Substitution;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;
import org.objectweb.asm.tree.analysis.Frame;
import org.objectweb.asm.tree.analysis.SourceValue;

/** Finds the differences that the fixed environment leaves or causes in a service's own class. */
record OwnCodeScan(ClassNode type, ClassHierarchy classes, JarEnvironment environment) {
    /** The methods whose substitute calls a different overload. */
    private static final String SKIPPED =
            "java/io/(Print\\w+\\.(printf\\(|format\\(Ljava/lang/String)|ByteArrayOutputStream\\.toString\\(\\)).*";

    private static final String HASHES = ".*\\.hashCode\\(\\)I|java/util/Objects\\.hash.*";
    private static final String PRINTS = "(java/lang/Object|(?!java/).*)\\.toString\\(\\).*|.*StringConcatFactory.*"
            + "|java/(lang/String\\w*|io/PrintWriter|util/(Objects|Formatter)|text/MessageFormat)\\."
            + "(valueOf|append|print|format.*\\[|toString).*Object;\\).*";
    private static final String FORMATS_DATE = "\".*(%[-\\d$<]*[tT]|\\d, *(date|time)).*";
    private static final Pattern TYPE = Pattern.compile("L([^;<]+)");
    private static final int TYPES_MAX = 100;

    /** @param isRisk whether it needs a confirmation, because replicas diverge if the value reaches a result or a key */
    record Difference(String text, boolean isRisk) {}

    Optional<Difference> ofOverride(MethodNode method) {
        boolean isSkipped = environment.fixes(Substitution.Topic.LOCALE, type.name)
                && (method.access & Opcodes.ACC_BRIDGE) == 0
                && classes.declarations(type.name, method.name, method.desc)
                        .anyMatch(it -> it.matches(SKIPPED) && !environment.callsOverrideOf(it));
        return Optional.of("a replica skips this override if the caller uses the JDK's type. Rename the method, or wrap"
                        + " the stream instead of extending it")
                .filter(it -> isSkipped)
                .map(text -> new Difference(text, false));
    }

    Optional<Difference> ofInstruction(MethodNode method, int index, Frame<SourceValue>[] frames, Origins origins) {
        AbstractInsnNode node = method.instructions.get(index);
        Frame<SourceValue> frame = frames[index];
        MethodInsnNode call;
        List<String> arguments;
        if (node instanceof MethodInsnNode direct) {
            call = direct;
            int count = Type.getArgumentCount(call.desc);
            boolean usesReceiver =
                    call.getOpcode() != Opcodes.INVOKESTATIC && (count == 0 || call.name.equals("formatted"));
            arguments = origins.describe(frame, usesReceiver ? count + 1 : count, call.desc);
        } else if (!(node instanceof InvokeDynamicInsnNode dynamic)) {
            return Optional.empty();
        } else if (dynamic.bsmArgs.length > 2
                && dynamic.bsmArgs[1] instanceof Handle target
                && dynamic.bsmArgs[2] instanceof Type function
                && function.getSort() == Type.METHOD) {
            call = new MethodInsnNode(Opcodes.INVOKEVIRTUAL, target.getOwner(), target.getName(), target.getDesc());
            arguments =
                    Stream.of(function.getArgumentTypes()).map(Type::toString).toList();
        } else {
            call = new MethodInsnNode(Opcodes.INVOKESTATIC, dynamic.bsm.getOwner(), dynamic.name, dynamic.desc);
            arguments = origins.describe(frame, Type.getArgumentCount(call.desc), call.desc);
        }
        String member = call.owner + "." + call.name + call.desc;
        // An unstable hashCode method is harmless as long as only hash tables call it.
        boolean isHashed = member.matches(HASHES) && !method.name.equals("hashCode");
        boolean isPrinted = member.matches(PRINTS)
                && arguments.stream().noneMatch(it -> it.matches(FORMATS_DATE))
                && !isLogged(method, index, frames);
        return ofCall(call, member, arguments)
                .map(found -> new Difference(ClassScan.shortName(member) + " " + found.text(), found.isRisk()))
                .or(() -> arguments.stream()
                        .filter(argument -> (isHashed || isPrinted) && !argument.startsWith("\""))
                        .flatMap(argument -> instabilities(argument, isHashed, new HashSet<>()))
                        .map(cause -> new Difference((isHashed ? "the hash code of " : "the text of ") + cause, true))
                        .findFirst());
    }

    /** Returns whether a statement, which ends when the stack is empty, is a call of a logger. */
    private static boolean isLogged(MethodNode method, int index, Frame<SourceValue>[] frames) {
        int end = index + 1;
        while (end < frames.length && frames[end] != null && frames[end].getStackSize() > 0) {
            end++;
        }
        return method.instructions.get(end - 1) instanceof MethodInsnNode last
                && last.owner.matches(".*Logger|java/io/PrintStream");
    }

    private Optional<Difference> ofCall(MethodInsnNode call, String named, List<String> arguments) {
        String declared = classes.declarations(call.owner, call.name, call.desc)
                .findFirst()
                .orElse(named);
        boolean isReported =
                Hazard.of(named, topic -> environment.fixes(topic, type.name)).isPresent();
        // The loader matches only the class that the call names, and cannot redirect most super calls.
        boolean isReplaced = Substitution.of(named)
                .filter(it -> call.getOpcode() != Opcodes.INVOKESPECIAL
                        || environment.callsOverrideOf(named)
                        || !it.steps().get(0).startsWith("call:"))
                .isPresent();
        return Stream.of(CallNote.values())
                .filter(note -> note.matches(declared, arguments) && (!isReported || note == CallNote.PATTERN))
                .map(note -> new Difference(note.explanation, note != CallNote.UNKNOWN_PATTERN))
                .findFirst()
                .or(() -> Hazard.of(declared, topic -> false)
                        .filter(it -> !isReported && !isReplaced)
                        .map(it -> new Difference(it.explanation, it.isRisk())));
    }

    /** Names the parts of a type whose hash code or text differs between JVMs, each with the explanation. */
    private Stream<String> instabilities(String signature, boolean isHashed, Set<String> seen) {
        String method = isHashed ? "hashCode" : "toString";
        String identity = isHashed
                ? " differs between JVMs. Keep it out of results and keys, or hash the content, such as an enum's name"
                : " contains an identity hash code, which differs between JVMs. Override toString, or use"
                        + " Arrays.toString";
        if (signature.contains("[")) {
            return Stream.of("an array" + identity);
        }
        Stream<String> names = TYPE.matcher(signature).results().map(it -> it.group(1));
        return names.filter(it -> seen.size() < TYPES_MAX && seen.add(it))
                .flatMap(it -> classes.find(it).stream())
                .flatMap(part -> {
                    String name = ClassScan.shortName(part.name);
                    String declared = classes.declarations(part.name, method, "()")
                            .findFirst()
                            .orElse(".");
                    // The scan cannot determine which class implements Object or an abstract type.
                    boolean isConcrete = (part.access & Opcodes.ACC_ABSTRACT) == 0 && part.superName != null;
                    if (declared.startsWith("java/lang/Enum.hashCode")
                            || (isConcrete && declared.startsWith("java/lang/Object."))) {
                        return Stream.of(name + identity);
                    }
                    // The compiler generates a final method, which uses every component of the record.
                    boolean isGenerated = part.recordComponents != null
                            && part.methods.stream()
                                    .anyMatch(it -> it.name.equals(method) && (it.access & Opcodes.ACC_FINAL) != 0);
                    return isGenerated
                            ? part.recordComponents.stream()
                                    .flatMap(it -> instabilities(
                                            Objects.requireNonNullElse(it.signature, it.descriptor), isHashed, seen))
                                    .map(cause -> name + " with " + cause)
                            : Hazard.of(declared, topic -> false).map(it -> name + " " + it.explanation).stream();
                });
    }
}
