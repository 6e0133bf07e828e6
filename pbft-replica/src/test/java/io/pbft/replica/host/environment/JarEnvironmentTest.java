package io.pbft.replica.host.environment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Modifier;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;

class JarEnvironmentTest {
    private static final class Loader extends ClassLoader {
        Loader() {
            super(JarEnvironmentTest.class.getClassLoader());
        }

        Class<?> define(byte[] original, int level) {
            byte[] code = new JarEnvironment("Caller", level).apply(original, this);
            return defineClass("Caller", code, 0, code.length);
        }
    }

    /** Returns a class whose method {@code run} calls the member with nulls and zeros. */
    private static byte[] callerOf(String member, int calls) throws ClassNotFoundException {
        String owner = member.substring(0, member.indexOf('.'));
        String name = member.substring(owner.length() + 1, member.indexOf('('));
        String descriptor = member.substring(member.indexOf('('));
        Class<?> type = Class.forName(owner.replace('/', '.'));
        boolean isVirtual = Stream.of(type.getMethods())
                .anyMatch(it -> !Modifier.isStatic(it.getModifiers())
                        && (it.getName() + Type.getMethodDescriptor(it)).equals(name + descriptor));
        ClassWriter writer = new ClassWriter(ClassWriter.COMPUTE_MAXS);
        writer.visit(Opcodes.V17, Opcodes.ACC_PUBLIC, "Caller", null, "java/lang/Object", null);
        var run = writer.visitMethod(Opcodes.ACC_PUBLIC | Opcodes.ACC_STATIC, "run", "()V", null, null);
        for (int i = 0; i < calls; i++) {
            int opcode = Opcodes.INVOKESTATIC;
            if (isVirtual) {
                opcode = Opcodes.INVOKEVIRTUAL;
                run.visitInsn(Opcodes.ACONST_NULL);
            } else if (name.equals("<init>")) {
                opcode = Opcodes.INVOKESPECIAL;
                run.visitTypeInsn(Opcodes.NEW, owner);
            }
            for (Type argument : Type.getArgumentTypes(descriptor)) {
                run.visitInsn(
                        switch (argument.getSort()) {
                            case Type.OBJECT, Type.ARRAY -> Opcodes.ACONST_NULL;
                            case Type.DOUBLE -> Opcodes.DCONST_0;
                            case Type.FLOAT -> Opcodes.FCONST_0;
                            default -> Opcodes.ICONST_0;
                        });
            }
            run.visitMethodInsn(opcode, owner, name, descriptor, type.isInterface());
        }
        run.visitInsn(Opcodes.RETURN);
        run.visitMaxs(0, 0);
        return writer.toByteArray();
    }

    private static Optional<Class<?>> failureOf(String member, int level) throws ReflectiveOperationException {
        try {
            new Loader().define(callerOf(member, 1), level).getMethod("run").invoke(null);
            return Optional.empty();
        } catch (InvocationTargetException e) {
            return Optional.of(e.getCause().getClass());
        }
    }

    @Test
    void everyMemberAndItsSubstituteLink() throws ReflectiveOperationException {
        assertThat(Substitution.TABLE).isNotEmpty();
        for (String member : Substitution.TABLE.keySet()) {
            for (int level = 5; level <= 7; level++) {
                assertThat(failureOf(member, level).filter(Error.class::isAssignableFrom))
                        .as("%s at level %d", member, level)
                        .isEmpty();
            }
        }
    }

    @Test
    void classThatOutgrowsTheLimitIsRejectedInsteadOfLoadedUnchanged() throws ClassNotFoundException {
        byte[] large = callerOf("java/lang/String.getBytes()[B", 15_000);
        assertThatThrownBy(() -> new Loader().define(large, 6))
                .isInstanceOf(ClassFormatError.class)
                .hasMessageContaining("split its largest method");
    }

    @ParameterizedTest
    @CsvSource({
        "com.acme.bank.Bank, com/acme/model/Account, true",
        "com.acme.bank.Bank, com/google/common/Maps, false",
        "com.acme.Bank, com/acme/shaded/guava/Maps, false",
        "io.github.ann.Bank, io/github/bob/Cache, false",
        "bank.service.Bank, bank/model/Account, true",
        "Bank, Account, true",
        "Bank, kotlin/Pair, false"
    })
    void hashTablesChangeOnlyInTheProvidersDomain(String provider, String type, boolean changes) {
        assertThat(new JarEnvironment(provider, 6).fixes(Substitution.Topic.HASH_TABLE, type))
                .isEqualTo(changes);
    }
}
