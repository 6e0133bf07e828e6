package io.pbft.replica.host.limits;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.host.bytecode.JarClasses;
import io.pbft.replica.limits.LimitExceededException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Label;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;

/** Instruments generated classes, whose shapes javac does not produce on request. */
class InstrumenterTest {
    private static final class Loader extends ClassLoader {
        Loader() {
            super(InstrumenterTest.class.getClassLoader());
        }

        Class<?> define(byte[] classFile) {
            byte[] code = Instrumenter.instrument(
                    classFile,
                    this,
                    "Generated"::equals,
                    new JarClasses(Map.of()),
                    new AgreedCode("Generated", name -> null, 5),
                    5);
            return defineClass("Generated", code, 0, code.length);
        }
    }

    /** Returns a Runnable with a class initializer. */
    private static byte[] generate(int version, Consumer<MethodVisitor> body) {
        ClassWriter writer =
                new ClassWriter(version >= Opcodes.V1_7 ? ClassWriter.COMPUTE_FRAMES : ClassWriter.COMPUTE_MAXS);
        writer.visit(
                version, Opcodes.ACC_PUBLIC, "Generated", null, "java/lang/Object", new String[] {"java/lang/Runnable"
                });
        method(writer, Opcodes.ACC_STATIC, "<clinit>", loop(1, 1));
        method(writer, Opcodes.ACC_PUBLIC, "<init>", code -> {
            code.visitVarInsn(Opcodes.ALOAD, 0);
            code.visitMethodInsn(Opcodes.INVOKESPECIAL, "java/lang/Object", "<init>", "()V", false);
        });
        method(writer, Opcodes.ACC_PUBLIC, "run", body);
        return writer.toByteArray();
    }

    private static void method(ClassWriter writer, int access, String name, Consumer<MethodVisitor> body) {
        MethodVisitor code = writer.visitMethod(access, name, "()V", null, null);
        body.accept(code);
        code.visitInsn(Opcodes.RETURN);
        code.visitMaxs(0, 0);
    }

    private static Runnable limited(WorkLimits limits, byte[] classFile) throws ReflectiveOperationException {
        Runnable code =
                (Runnable) new Loader().define(classFile).getConstructor().newInstance();
        return () -> WorkMeter.run(JarRules.newest(limits), () -> {
            code.run();
            return true;
        });
    }

    /** Returns a loop whose body has the given number of calls, of three bytes each. */
    private static Consumer<MethodVisitor> loop(int iterations, int calls) {
        return code -> {
            Label start = new Label();
            code.visitLdcInsn(iterations);
            code.visitVarInsn(Opcodes.ISTORE, 1);
            code.visitLabel(start);
            for (int i = 0; i < calls; i++) {
                code.visitMethodInsn(Opcodes.INVOKESTATIC, "java/lang/Thread", "onSpinWait", "()V", false);
            }
            code.visitIincInsn(1, -1);
            code.visitVarInsn(Opcodes.ILOAD, 1);
            code.visitJumpInsn(Opcodes.IFNE, start);
        };
    }

    private static WorkMeter.Usage usage(byte[] classFile) throws ReflectiveOperationException {
        return WorkMeter.measure(limited(WorkLimits.DEFAULT, classFile));
    }

    /** The costs decide replicated results, so this number must never change. */
    @ParameterizedTest
    @ValueSource(ints = {Opcodes.V1_2, Opcodes.V1_5, Opcodes.V1_6, Opcodes.V1_8, Opcodes.V17})
    void everyClassFileVersionHasTheSameCount(int version) throws ReflectiveOperationException {
        assertThat(usage(generate(version, loop(1_000, 2)))).isEqualTo(new WorkMeter.Usage(17_009, 9));
    }

    @Test
    void versionThatAsmDoesNotKnowIsInstrumentedAndKept() {
        byte[] future = generate(Opcodes.V17, loop(1, 1));
        future[7] = 120;
        byte[] result = Instrumenter.instrument(
                future,
                new Loader(),
                name -> false,
                new JarClasses(Map.of()),
                new AgreedCode("Generated", name -> null, 5),
                5);
        assertThat(result).hasSizeGreaterThan(future.length);
        assertThat(result[7]).isEqualTo(future[7]);
    }

    @Test
    void methodNearTheSizeLimitStillCountsItsLoops() throws ReflectiveOperationException {
        assertThat(usage(generate(Opcodes.V17, loop(10, 5_000))).steps()).isGreaterThan(10 * 5_000 * 8);
        assertThat(usage(generate(Opcodes.V17, loop(10, 21_000))).steps()).isBetween(10_000L, 20_000L);
        assertThat(usage(generate(Opcodes.V17, loop(10, 21_838))).steps()).isZero();
    }

    @Test
    void malformedClassFailsAsWithoutLimits() {
        assertThatThrownBy(() -> new Loader().define(new byte[] {1, 2, 3})).isInstanceOf(ClassFormatError.class);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 14, 200, 5_000})
    void highestDepthLimitFitsIntoHalfADefaultStack(int variables) throws ReflectiveOperationException {
        Runnable recursion = limited(new WorkLimits(1_000_000, 1_500), generate(Opcodes.V17, code -> {
            code.visitInsn(Opcodes.ICONST_0);
            code.visitVarInsn(Opcodes.ISTORE, variables);
            code.visitVarInsn(Opcodes.ALOAD, 0);
            code.visitMethodInsn(Opcodes.INVOKEVIRTUAL, "Generated", "run", "()V", false);
        }));
        // The first rounds are interpreted, and later ones compiled.
        for (int round = 0; round < 30; round++) {
            FutureTask<Boolean> task = new FutureTask<>(recursion, true);
            new Thread(null, task, "small-stack", 512 << 10).start();
            assertThatThrownBy(task::get).hasCauseInstanceOf(LimitExceededException.class);
        }
    }

    /** A default method would bypass the replica's state. */
    @Test
    void meteredStateForwardsEveryMethod() throws NoSuchMethodException {
        for (Method method : State.class.getMethods()) {
            if (!Modifier.isStatic(method.getModifiers())) {
                assertThat(MeteredState.class
                                .getMethod(method.getName(), method.getParameterTypes())
                                .getDeclaringClass())
                        .as(method.getName())
                        .isEqualTo(MeteredState.class);
            }
        }
    }
}
