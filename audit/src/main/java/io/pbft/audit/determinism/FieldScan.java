package io.pbft.audit.determinism;

import io.pbft.audit.determinism.HandlerCode.Lambda;
import io.pbft.audit.determinism.HandlerCode.Method;
import io.pbft.replica.host.environment.JarEnvironment;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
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
import org.objectweb.asm.tree.TypeInsnNode;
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
                    + "|java/util/(Collections\\.(reverse|shuffle|swap|rotate|copy)|BitSet\\.(and|andNot|x?or))\\(");

    /** The methods that return their first operand, a view of it, or one of its elements. */
    private static final Pattern PARTS = Pattern.compile("java/(util/(?!function/|stream/)[^.]*|lang/Iterable)\\."
            + "(get(First|Last|OrDefault|Value)?|peek\\w*|values|\\w*([kK]ey|[eE]ntry)Set|[a-z]+Entry"
            + "|\\w*[iI]terator|next|(sub|head|tail)(List|Map|Set)|requireNonNull|ofNullable|orElse\\w*)\\(");

    private sealed interface Holder {}

    private record Field(String description) implements Holder {}

    /** @param index counts the receiver, if the method has one */
    private record Parameter(int index) implements Holder {}

    private record Summary(List<@Nullable Frame<SourceValue>> frames, Set<Holder> changed, Set<Holder> returned) {}

    /** @param changedOperand the operand that a known method of a library changes, or -1 */
    private record Callee(int changedOperand, boolean returnsPart, List<Method> all, List<Method> own) {}

    private final HandlerCode code;
    private final ClassHierarchy classes;
    private final JarEnvironment environment;
    private final Map<Method, Summary> summaries = new HashMap<>();
    private final Map<String, Callee> callees = new HashMap<>();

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
                        hasGrown |= summary(method).returned.addAll(holders(method, node, 0));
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
        for (Method creator : code.setup) {
            for (AbstractInsnNode node : creator.code().instructions) {
                if (node.getOpcode() == Opcodes.NEW
                        && !summaries.containsKey(creator)
                        && code.handlersOf(((TypeInsnNode) node).desc)
                                .anyMatch(handler -> summary(handler).changed.contains(new Parameter(0)))) {
                    receiver.accept(
                            creator.type().name,
                            ClassScan.location(creator.type(), creator.code(), node) + "a field of this handler"
                                    + advice);
                }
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
            if (opcode == Opcodes.PUTFIELD && method.code().name.equals("<init>")) {
                return changed;
            }
            return isLasting(field) ? named(field) : holders(method, field, 0);
        } else if (opcode >= Opcodes.IASTORE && opcode <= Opcodes.SASTORE) {
            return holders(method, node, 0);
        } else if (HandlerCode.asCall(node) instanceof MethodInsnNode call) {
            changedOperands(call)
                    .filter(index -> index < operandCount(node))
                    .forEach(index -> changed.addAll(
                            index == 0 && call.getOpcode() != Opcodes.INVOKESTATIC && code.isRetained(call.owner)
                                    ? Set.of(new Field("a field of " + ClassScan.shortName(call.owner)))
                                    : holders(method, node, index)));
        }
        return changed;
    }

    private IntStream changedOperands(MethodInsnNode call) {
        Callee callee = callee(call);
        // A library's object often fills a harmless cache.
        return callee.changedOperand >= 0
                ? IntStream.of(callee.changedOperand)
                : callee.own.stream()
                        .flatMap(method -> summary(method).changed.stream())
                        .mapToInt(holder -> holder instanceof Parameter parameter ? parameter.index : -1)
                        .filter(index -> index >= (call.name.equals("<init>") ? 1 : 0));
    }

    private Callee callee(MethodInsnNode call) {
        String named = call.owner + "." + call.name + call.desc;
        return callees.computeIfAbsent(call.getOpcode() + named, _ -> {
            // A call through a type of the JDK rarely reaches the jar's implementations of that type.
            boolean isJdk = call.owner.startsWith("java/");
            String member = isJdk
                    ? named
                    : classes.declarations(call.owner, call.name, call.desc)
                            .findFirst()
                            .orElse(named);
            List<Method> targets = isJdk ? List.of() : code.targets(call);
            int mutated = MUTATORS.matcher(member).lookingAt() ? 0 : -1;
            return new Callee(
                    member.startsWith("java/lang/System.arraycopy(") ? 2 : mutated,
                    PARTS.matcher(member).lookingAt() && operandCount(call) > 0,
                    targets,
                    targets.stream()
                            .filter(it -> environment.isOwn(it.type().name))
                            .toList());
        });
    }

    private boolean isLasting(FieldInsnNode field) {
        return field.getOpcode() <= Opcodes.PUTSTATIC || code.isRetained(field.owner);
    }

    private static Set<Holder> named(FieldInsnNode field) {
        boolean isStatic = field.getOpcode() <= Opcodes.PUTSTATIC;
        // Compilers and coverage tools put a dollar sign into the names of their caches.
        return isStatic && field.name.contains("$")
                ? Set.of()
                : Set.of(new Field((isStatic ? "the static field " : "the field ")
                        + ClassScan.shortName(field.owner + "." + field.name)));
    }

    /** Returns the fields and parameters through which the method may have obtained an operand of an instruction. */
    private Set<Holder> holders(Method method, AbstractInsnNode node, int operand) {
        Set<Holder> found = new HashSet<>();
        Set<AbstractInsnNode> seen = new HashSet<>();
        // A long chain of calls would overflow the stack of a recursion.
        Deque<AbstractInsnNode> pending = new ArrayDeque<>(origins(method, node, operand));
        while (!pending.isEmpty()) {
            AbstractInsnNode origin = pending.remove();
            if (!seen.add(origin)) {
                continue;
            }
            if (origin instanceof Origins.Parameter parameter) {
                found.add(new Parameter(parameter.position));
            } else if (origin instanceof FieldInsnNode field && isLasting(field)) {
                found.addAll(named(field));
            } else if (origin instanceof FieldInsnNode
                    || origin.getOpcode() == Opcodes.AALOAD
                    || origin.getOpcode() == Opcodes.CHECKCAST
                    || (origin instanceof MethodInsnNode call && callee(call).returnsPart)) {
                pending.addAll(origins(method, origin, 0));
            } else if (origin instanceof MethodInsnNode call) {
                for (Method target : callee(call).all) {
                    for (Holder holder : summary(target).returned) {
                        if (holder instanceof Parameter parameter) {
                            pending.addAll(origins(method, call, parameter.index));
                        } else {
                            found.add(holder);
                        }
                    }
                }
            }
        }
        return found;
    }

    private Set<AbstractInsnNode> origins(Method method, AbstractInsnNode node, int operand) {
        Frame<SourceValue> frame =
                summary(method).frames.get(method.code().instructions.indexOf(node));
        return frame == null ? Set.of() : frame.getStack(frame.getStackSize() - operandCount(node) + operand).insns;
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
