package io.pbft.audit.determinism;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;

/** Finds the methods that handlers can call, without the code that only sets up the service, draws samples or runs a client. */
final class HandlerCode {
    private static final Pattern HANDLER = Pattern.compile(
            "\\(.*Lio/pbft/(checkpoint/State(View)?|replica/(Operation|service/(Transaction|QueryContext)));.*\\)");

    /** The supertypes of the objects that a replica keeps. */
    private static final Pattern RETAINED = Pattern.compile("java/lang/Enum"
            + "|io/pbft/replica/(StateMachine|service/(ServiceProvider|TypedService|TypedStateMachine|Layer))");

    /** The calls that do not keep the lambda that they receive. */
    private static final Pattern RUNS_AT_ONCE =
            Pattern.compile("java/util/stream/|.*\\.(forEach|compute|merge|ifPresent|setAll)");

    record Method(ClassNode type, MethodNode code) {}

    /** A lambda or method reference that outlives the setup of the service. */
    record Lambda(Method creator, InvokeDynamicInsnNode node, MethodInsnNode target) {}

    final List<Method> methods;

    /** The lambdas of the setup that are handlers, or that handlers can call. */
    final List<Lambda> lambdas = new ArrayList<>();

    /** The methods that set up the service, with the lambdas that they create. */
    final List<Method> setup;

    private final ClassHierarchy classes;
    private final Map<String, List<Method>> byName;
    private final Map<String, List<Method>> targets = new HashMap<>();

    /** The remaining lambdas of the setup, by their interface and its method. */
    private final Map<String, List<Lambda>> uncalled = new HashMap<>();

    HandlerCode(List<ClassNode> types, ClassHierarchy classes) {
        this.classes = classes;
        List<Method> all = types.stream()
                .flatMap(type -> type.methods.stream().map(code -> new Method(type, code)))
                .toList();
        byName = all.stream().collect(Collectors.groupingBy(it -> it.code.name + it.code.desc));
        setup = withCallees(all.stream().filter(this::startsSetup));
        for (Method method : setup) {
            for (AbstractInsnNode node : method.code.instructions) {
                if (node instanceof InvokeDynamicInsnNode dynamic && asCall(node) instanceof MethodInsnNode target) {
                    String receiver = receiverOf(node);
                    String function = Type.getReturnType(dynamic.desc).getInternalName() + "." + dynamic.name;
                    Lambda lambda = new Lambda(method, dynamic, target);
                    // pbft calls the functions of tables too.
                    if (receiver.startsWith("io/pbft/replica/")
                            || HANDLER.matcher(target.desc).lookingAt()) {
                        lambdas.add(lambda);
                    } else if (!RUNS_AT_ONCE.matcher(receiver).lookingAt() && !isLocalHelper(method, node, function)) {
                        uncalled.computeIfAbsent(function, _ -> new ArrayList<>())
                                .add(lambda);
                    }
                }
            }
        }
        methods = withCallees(Stream.concat(
                all.stream().filter(it -> HANDLER.matcher(it.code.desc).lookingAt()),
                lambdas.stream().flatMap(lambda -> targets(lambda.target).stream())));
    }

    /** Returns whether a method stores a lambda in a variable, and calls a function of that type itself. */
    private static boolean isLocalHelper(Method method, AbstractInsnNode lambda, String function) {
        return lambda.getNext().getOpcode() == Opcodes.ASTORE
                && Stream.of(method.code.instructions.toArray())
                        .anyMatch(node ->
                                node instanceof MethodInsnNode call && function.equals(call.owner + "." + call.name));
    }

    /** Returns the handlers of a class that replaces a lambda, such as an anonymous {@code BiFunction}. */
    Stream<Method> handlersOf(String type) {
        List<String> supertypes = classes.supertypes(type);
        return supertypes.stream().anyMatch(name -> name.startsWith("java/util/function/"))
                ? methods.stream()
                        .filter(it -> supertypes.contains(it.type.name)
                                && HANDLER.matcher(it.code.desc).lookingAt()
                                && (it.code.access & Opcodes.ACC_STATIC) == 0)
                : Stream.empty();
    }

    private boolean startsSetup(Method method) {
        return method.code.name.equals("<clinit>")
                || (method.code.name.matches("<init>|create") && isRetained(method.type.name));
    }

    boolean isRetained(String type) {
        return classes.supertypes(type).stream().anyMatch(RETAINED.asMatchPredicate());
    }

    private List<Method> withCallees(Stream<Method> roots) {
        List<Method> found = roots.distinct().collect(Collectors.toCollection(ArrayList::new));
        Set<Method> seen = new HashSet<>(found);
        for (int i = 0; i < found.size(); i++) {
            for (AbstractInsnNode node : found.get(i).code.instructions) {
                if (asCall(node) instanceof MethodInsnNode call) {
                    List<Lambda> called =
                            Objects.requireNonNullElse(uncalled.remove(call.owner + "." + call.name), List.of());
                    lambdas.addAll(called);
                    Stream.concat(Stream.of(call), called.stream().map(Lambda::target))
                            .flatMap(each -> targets(each).stream())
                            .filter(seen::add)
                            .forEach(found::add);
                }
            }
        }
        return found;
    }

    /** Returns the method that the next instruction calls, as "owner.name", or an empty text. */
    private static String receiverOf(AbstractInsnNode node) {
        AbstractInsnNode next = node.getNext();
        while (next != null && next.getOpcode() < 0) {
            next = next.getNext();
        }
        return next instanceof MethodInsnNode call ? call.owner + "." + call.name : "";
    }

    /** Replaces the creation of a lambda with a call of its target, and returns any other instruction unchanged. */
    static AbstractInsnNode asCall(AbstractInsnNode node) {
        if (node instanceof InvokeDynamicInsnNode dynamic
                && dynamic.bsm.getOwner().equals("java/lang/invoke/LambdaMetafactory")
                && dynamic.bsmArgs[1] instanceof Handle target) {
            int opcode = target.getTag() == Opcodes.H_INVOKESTATIC ? Opcodes.INVOKESTATIC : Opcodes.INVOKEVIRTUAL;
            return new MethodInsnNode(opcode, target.getOwner(), target.getName(), target.getDesc());
        }
        return node;
    }

    /** Returns the methods of the jar that a call may run, including inherited ones and overrides. */
    List<Method> targets(MethodInsnNode call) {
        boolean isVirtual = call.getOpcode() != Opcodes.INVOKESTATIC && call.getOpcode() != Opcodes.INVOKESPECIAL;
        return targets.computeIfAbsent(
                isVirtual + call.owner + "." + call.name + call.desc,
                _ -> byName.getOrDefault(call.name + call.desc, List.of()).stream()
                        .filter(it -> classes.supertypes(call.owner).contains(it.type.name)
                                || (isVirtual
                                        && classes.supertypes(it.type.name).contains(call.owner)))
                        .toList());
    }
}
