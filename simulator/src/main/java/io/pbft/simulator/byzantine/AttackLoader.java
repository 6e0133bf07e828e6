package io.pbft.simulator.byzantine;

import io.pbft.replica.host.environment.UnrepeatableCalls;
import java.lang.reflect.InvocationTargetException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.FieldInsnNode;
import org.objectweb.asm.tree.InsnList;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.JumpInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;

/**
 * Loads one copy of an attack's classes, with their own static fields. It adds a step counter to every method and loop,
 * which ends an endless loop without a timeout. The added code reaches the counter through the JDK's {@link Consumer},
 * because the module does not export this package. Not thread-safe.
 */
final class AttackLoader extends ClassLoader implements Consumer<String> {
    private static final int STEPS_MAX = 1_000_000;
    private static final Pattern SLEEP_METHODS = Pattern.compile("java/(lang/Thread|util/concurrent/TimeUnit).sleep");
    private static final Pattern EXIT_METHODS = Pattern.compile("java/lang/(System|Runtime).(exit|halt)");

    private static final String API_PACKAGE = "io/pbft/simulator/adversary/";
    private static final String NAME = "attack";

    /** The names of the API's methods and constants that the loaded classes use. */
    final Set<String> usedNames = new TreeSet<>();

    /** The messages that the attack has sent in reaction to messages, in addition to those of the correct code. */
    long extraMessages;

    private final AttackCode code;

    /** Whether this copy only checks that the attack is deterministic. It prints nothing and must not read the real time. */
    private final boolean isControl;

    private int steps;

    /** The first reason to stop. It is permanent, so that an attack cannot catch it and continue. */
    private volatile @Nullable Stop stop;

    AttackLoader(AttackCode code, boolean isControl) {
        super(NAME, code.parent);
        this.code = code;
        this.isControl = isControl;
    }

    /** Runs code of the attack, and converts anything that it throws into an error that names the line. */
    <T> T call(String attack, Callable<T> call) {
        steps = 0;
        try {
            T result = call.call();
            throwIfStopped();
            return result;
        } catch (Throwable thrown) {
            Throwable cause = Objects.requireNonNullElse(stop, thrown);
            while ((cause instanceof InvocationTargetException || cause instanceof ExceptionInInitializerError)
                    && cause.getCause() != null) {
                cause = cause.getCause();
            }
            throw new AttackException(
                    place(attack, cause) + ": the attack "
                            + (cause instanceof Stop ? cause.getMessage() : "threw " + cause),
                    // The original stack trace would retain the attack's classes, and with them the leaked memory.
                    cause instanceof OutOfMemoryError ? new OutOfMemoryError() : cause);
        }
    }

    /** Returns the innermost line of the attack in the stack trace, or the name of the attack if there is none. */
    static String place(String attack, Throwable cause) {
        return Arrays.stream(cause.getStackTrace())
                .filter(frame -> NAME.equals(frame.getClassLoaderName()) && frame.getLineNumber() > 0)
                .map(frame -> (attack.endsWith(".java") ? attack : frame.getFileName()) + ":" + frame.getLineNumber())
                .findFirst()
                .orElse(attack);
    }

    /** Makes every further step of the attack fail, and returns the error. Any thread may call this method. */
    Error stop(String problem) {
        Stop first = Objects.requireNonNullElseGet(stop, () -> new Stop(problem));
        stop = first;
        return first;
    }

    private void throwIfStopped() {
        Stop reason = stop;
        if (reason != null) {
            throw reason;
        }
    }

    /** Counts a step if {@code problem} is empty, and otherwise stops the attack. */
    @Override
    public void accept(String problem) {
        throwIfStopped();
        if (!problem.isEmpty()) {
            throw stop(problem);
        } else if (++steps > STEPS_MAX) {
            throw stop(
                    "did not return after " + STEPS_MAX + " loop iterations and calls. To wait, use onTick or a delay");
        }
    }

    /** An error, so that a {@code catch (Exception e)} in the attack does not hide it. */
    private static final class Stop extends Error {
        private static final long serialVersionUID = 1L;

        Stop(String problem) {
            super(problem);
        }
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        Class<?> known = findLoadedClass(name);
        byte[] original = known == null ? code.classFile(name) : null;
        if (original == null) {
            return super.loadClass(name, resolve);
        }
        byte[] bytes = instrument(original);
        return defineClass(name, bytes, 0, bytes.length);
    }

    private byte[] instrument(byte[] original) {
        ClassNode type = new ClassNode();
        try {
            new ClassReader(original).accept(type, 0);
        } catch (IllegalArgumentException newerThanAsm) {
            return original;
        }
        type.methods.forEach(method -> instrument(type, method.instructions));
        ClassWriter writer = new ClassWriter(ClassWriter.COMPUTE_MAXS);
        type.accept(writer);
        return writer.toByteArray();
    }

    private void instrument(ClassNode type, InsnList method) {
        List<AbstractInsnNode> original = List.of(method.toArray());
        for (AbstractInsnNode next : original) {
            if (next instanceof FieldInsnNode field && field.owner.startsWith(API_PACKAGE)) {
                usedNames.add(field.name);
            } else if (next instanceof MethodInsnNode call && call.owner.startsWith(API_PACKAGE)) {
                usedNames.add(call.name);
            } else if (next instanceof JumpInsnNode jump && original.indexOf(jump.label) < original.indexOf(jump)) {
                method.insertBefore(next, callAccept(type, ""));
            } else if (next instanceof MethodInsnNode call) {
                forbid(type, method, next, call.owner + "." + call.name, call.desc);
            } else if (next instanceof InvokeDynamicInsnNode lambda
                    && lambda.bsmArgs.length > 1
                    && lambda.bsmArgs[1] instanceof Handle target) {
                forbid(type, method, next, target.getOwner() + "." + target.getName(), target.getDesc());
            } else if (isControl
                    && next instanceof FieldInsnNode field
                    && field.owner.equals("java/lang/System")
                    && field.desc.equals("Ljava/io/PrintStream;")) {
                MethodNode silent = new MethodNode();
                silent.visitInsn(Opcodes.POP);
                silent.visitTypeInsn(Opcodes.NEW, "java/io/PrintStream");
                silent.visitInsn(Opcodes.DUP);
                silent.visitMethodInsn(
                        Opcodes.INVOKESTATIC,
                        "java/io/OutputStream",
                        "nullOutputStream",
                        "()Ljava/io/OutputStream;",
                        false);
                silent.visitMethodInsn(
                        Opcodes.INVOKESPECIAL, "java/io/PrintStream", "<init>", "(Ljava/io/OutputStream;)V", false);
                method.insert(next, silent.instructions);
            }
        }
        if (!original.isEmpty()) {
            method.insert(callAccept(type, ""));
        }
    }

    /** Inserts a stop before a call of a method that an attack must not use. */
    private void forbid(ClassNode type, InsnList method, AbstractInsnNode call, String name, String descriptor) {
        String problem;
        if (SLEEP_METHODS.matcher(name).matches()) {
            problem = "sleeps, which blocks the replica. To delay a message, use send(to, message, delay)";
        } else if (EXIT_METHODS.matcher(name).matches()) {
            problem = "exits the JVM, so no check could run. To silence the replica, drop its messages";
        } else if (isControl
                && UnrepeatableCalls.CLOCK.members.matcher(name + descriptor).lookingAt()) {
            problem = "reads the real time, so a seed would not reproduce its run. Use elapsed() instead";
        } else if (isControl
                && UnrepeatableCalls.THREADS.members.matcher(name + descriptor).lookingAt()) {
            problem = "uses threads, so a seed would not reproduce its run. Use onTick or send(to, message, delay)";
        } else if (isControl
                && UnrepeatableCalls.RANDOMNESS
                        .members
                        .matcher(name + descriptor)
                        .lookingAt()) {
            problem = "uses its own randomness, so a seed would not reproduce its run. Use random() instead";
        } else {
            return;
        }
        method.insertBefore(call, callAccept(type, problem));
    }

    private static InsnList callAccept(ClassNode type, String problem) {
        MethodNode call = new MethodNode();
        call.visitLdcInsn(Type.getObjectType(type.name));
        call.visitMethodInsn(
                Opcodes.INVOKEVIRTUAL, "java/lang/Class", "getClassLoader", "()Ljava/lang/ClassLoader;", false);
        call.visitLdcInsn(problem);
        call.visitMethodInsn(
                Opcodes.INVOKEINTERFACE, "java/util/function/Consumer", "accept", "(Ljava/lang/Object;)V", true);
        return call.instructions;
    }
}
