package io.pbft.audit.determinism;

import io.pbft.audit.determinism.HandlerCode.Lambda;
import io.pbft.audit.determinism.HandlerCode.Method;
import io.pbft.replica.host.environment.JarEnvironment;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.FieldInsnNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.analysis.Analyzer;
import org.objectweb.asm.tree.analysis.AnalyzerException;
import org.objectweb.asm.tree.analysis.Frame;
import org.objectweb.asm.tree.analysis.SourceValue;

/**
 * Finds the instructions with which a handler changes data that outlives its call. It traces each changed object back to a
 * field or a parameter. If a method changes a parameter, each of its calls changes the corresponding operand.
 */
final class FieldScan {
    /** The methods that change their first operand, such as a collection, an atomic variable or a random generator. */
    private static final Pattern MUTATORS = Pattern.compile(
            "(java/(util/(?!regex/|Base64|logging/|\\w*Iterator\\.next).*|lang/StringBu\\w+|nio/\\w+Buffer)"
                    + "|com/google/common/(cache|collect)/.*)\\."
                    + "(add|put|remove|retain|replace|clear|compute|merge|push|pop|poll|offer|set|append|insert|delete"
                    + "|next(?!\\w+Bit)|getAnd|compareAnd|increment|decrement|update|accumulate|sort\\(|fill|flip)"
                    + "|java/util/Collections\\.(reverse|shuffle|swap|rotate|copy)\\(");

    /** The methods that return their first operand, a view of it, or one of its elements. */
    private static final Pattern PARTS = Pattern.compile("java/(util/(?!function/|stream/)[^.]*|lang/Iterable)\\."
            + "(get(First|Last|OrDefault|Value)?|peek\\w*|values|\\w*([kK]ey|[eE]ntry)Set"
            + "|\\w*[iI]terator|next|(sub|head|tail)(List|Map|Set)|requireNonNull)\\(");

    private sealed interface Holder {}

    private record Field(String description) implements Holder {}

    /** @param index counts the receiver, if the method has one */
    private record Parameter(int index) implements Holder {}

    private record Summary(List<@Nullable Frame<SourceValue>> frames, Set<Holder> changed, Set<Holder> returned) {}

    private final HandlerCode code;
    private final ClassHierarchy classes;
    private final JarEnvironment environment;
    private final Map<Method, Summary> summaries = new HashMap<>();

    FieldScan(HandlerCode code, ClassHierarchy classes, JarEnvironment environment) throws AnalyzerException {
        this.code = code;
        this.classes = classes;
        this.environment = environment;
        for (Method method : code.methods) {
            Frame<SourceValue>[] frames = new Analyzer<>(new Origins()).analyze(method.type().name, method.code());
            summaries.put(method, new Summary(Arrays.asList(frames), new HashSet<>(), new HashSet<>()));
        }
        boolean hasGrown = true;
        while (hasGrown) {
            hasGrown = false;
            for (Method method : code.methods.reversed()) {
                for (AbstractInsnNode node : method.code().instructions) {
                    hasGrown |= summary(method).changed.addAll(changedBy(method, node));
                    if (node.getOpcode() == Opcodes.ARETURN) {
                        hasGrown |= summary(method).returned.addAll(holders(method, node, 0, new HashSet<>()));
                    }
                }
            }
        }
    }

    /** Passes each finding to the receiver, after the name of its class. */
    void report(BiConsumer<String, String> receiver) {
        String advice = " changes, but a restart resets it. Store the data in the State";
        for (Method method : code.methods) {
            for (AbstractInsnNode node : method.code().instructions) {
                changedBy(method, node).stream()
                        .flatMap(
                                holder -> holder instanceof Field field ? Stream.of(field.description) : Stream.empty())
                        .sorted()
                        .forEach(field -> receiver.accept(
                                method.type().name,
                                ClassScan.location(method.type(), method.code(), node) + field + advice));
            }
        }
        for (Lambda lambda : code.lambdas) {
            Method creator = lambda.creator();
            if (!summaries.containsKey(creator)
                    && changedOperands(lambda.target()).anyMatch(index -> index < operandCount(lambda.node()))) {
                receiver.accept(
                        creator.type().name,
                        ClassScan.location(creator.type(), creator.code(), lambda.node())
                                + "a field of an object that this lambda captures" + advice);
            }
        }
    }

    private Summary summary(Method method) {
        return Objects.requireNonNull(summaries.get(method));
    }

    private Set<Holder> changedBy(Method method, AbstractInsnNode node) {
        Set<Holder> changed = new HashSet<>();
        int opcode = node.getOpcode();
        if (node instanceof FieldInsnNode field && (opcode == Opcodes.PUTSTATIC || opcode == Opcodes.PUTFIELD)) {
            boolean isInitial = opcode == Opcodes.PUTFIELD && method.code().name.equals("<init>");
            return isInitial ? changed : holders(method, field, new HashSet<>());
        } else if (opcode >= Opcodes.IASTORE && opcode <= Opcodes.SASTORE) {
            return holders(method, node, 0, new HashSet<>());
        } else if (HandlerCode.asCall(node) instanceof MethodInsnNode call) {
            changedOperands(call)
                    .filter(index -> index < operandCount(node))
                    .forEach(index -> changed.addAll(
                            index == 0 && call.getOpcode() != Opcodes.INVOKESTATIC && code.isRetained(call.owner)
                                    ? Set.of(new Field("a field of " + ClassScan.shortName(call.owner)))
                                    : holders(method, node, index, new HashSet<>())));
        }
        return changed;
    }

    private IntStream changedOperands(MethodInsnNode call) {
        String member = declared(call);
        if (member.startsWith("java/lang/System.arraycopy(")) {
            return IntStream.of(2);
        }
        // A library's object often fills a harmless cache.
        return MUTATORS.matcher(member).lookingAt()
                ? IntStream.of(0)
                : callees(call)
                        .filter(callee -> environment.isOwn(callee.type().name))
                        .flatMap(callee -> summary(callee).changed.stream())
                        .mapToInt(holder -> holder instanceof Parameter parameter ? parameter.index : -1)
                        .filter(index -> index >= (call.name.equals("<init>") ? 1 : 0));
    }

    /** Omits the jar's implementations of the JDK's types, because a call through such a type rarely reaches them. */
    private Stream<Method> callees(MethodInsnNode call) {
        return call.owner.startsWith("java/") ? Stream.empty() : code.targets(call).stream();
    }

    private String declared(MethodInsnNode call) {
        return call.owner.startsWith("java/")
                ? call.owner + "." + call.name + call.desc
                : classes.declarations(call.owner, call.name, call.desc)
                        .findFirst()
                        .orElse(call.owner + "." + call.name + call.desc);
    }

    private Set<Holder> holders(Method method, FieldInsnNode field, Set<AbstractInsnNode> seen) {
        boolean isStatic = field.getOpcode() == Opcodes.GETSTATIC || field.getOpcode() == Opcodes.PUTSTATIC;
        if (!isStatic && !code.isRetained(field.owner)) {
            return holders(method, field, 0, seen);
        }
        // Compilers and coverage tools put a dollar sign into the names of their caches.
        return isStatic && field.name.contains("$")
                ? Set.of()
                : Set.of(new Field((isStatic ? "the static field " : "the field ")
                        + ClassScan.shortName(field.owner + "." + field.name)));
    }

    /** Returns the fields and parameters through which the method may have obtained an operand of an instruction. */
    private Set<Holder> holders(Method method, AbstractInsnNode node, int operand, Set<AbstractInsnNode> seen) {
        Frame<SourceValue> frame =
                summary(method).frames.get(method.code().instructions.indexOf(node));
        Set<Holder> found = new HashSet<>();
        if (frame == null) {
            return found;
        }
        for (AbstractInsnNode origin : frame.getStack(frame.getStackSize() - operandCount(node) + operand).insns) {
            if (!seen.add(origin)) {
                continue;
            }
            if (origin instanceof Origins.Parameter parameter) {
                found.add(new Parameter(parameter.position));
            } else if (origin instanceof FieldInsnNode field) {
                found.addAll(holders(method, field, seen));
            } else if (origin.getOpcode() == Opcodes.AALOAD
                    || origin.getOpcode() == Opcodes.CHECKCAST
                    || (origin instanceof MethodInsnNode call
                            && PARTS.matcher(declared(call)).lookingAt()
                            && operandCount(call) > 0)) {
                found.addAll(holders(method, origin, 0, seen));
            } else if (origin instanceof MethodInsnNode call) {
                callees(call)
                        .flatMap(callee -> summary(callee).returned.stream())
                        .forEach(holder -> found.addAll(
                                holder instanceof Parameter parameter
                                        ? holders(method, call, parameter.index, seen)
                                        : Set.of(holder)));
            }
        }
        return found;
    }

    private static int operandCount(AbstractInsnNode node) {
        return switch (node) {
            case MethodInsnNode call ->
                Type.getArgumentCount(call.desc) + (call.getOpcode() == Opcodes.INVOKESTATIC ? 0 : 1);
            case InvokeDynamicInsnNode lambda -> Type.getArgumentCount(lambda.desc);
            default ->
                switch (node.getOpcode()) {
                    case Opcodes.ARETURN, Opcodes.CHECKCAST, Opcodes.GETFIELD -> 1;
                    case Opcodes.AALOAD, Opcodes.PUTFIELD -> 2;
                    default -> 3;
                };
        };
    }
}
