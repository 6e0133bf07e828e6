package io.pbft.simulator.junit;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.replica.StateMachine;
import java.io.IOException;
import java.io.InputStream;
import java.lang.invoke.MethodHandleInfo;
import java.lang.invoke.SerializedLambda;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.security.CodeSource;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates instances of the user's state machine from separately loaded copies of its classes.
 *
 * <p>An enum constant, a {@code Class} or a singleton keeps its identity hash code for the life of a JVM, so all simulated
 * replicas would iterate over a {@code HashMap} with such keys in the same order. Real replicas do not. A new class loader
 * creates these objects again, with new hash codes.
 */
final class ReloadedMachines {
    /** All copies iterate over two keys in the same order with a probability below 1%. */
    static final int COPY_COUNT = 12;

    /** Logs under the name of the public class, which is the name that users configure. */
    private static final Logger LOG = LoggerFactory.getLogger("io.pbft.simulator.junit.SimulatedCluster");

    /** The simulator calls the copies through types from these jars, so they must not be loaded again. */
    private static final List<CodeSource> SHARED_CODE_SOURCES = Stream.of(
                    Bytes.class, Limits.class, State.class, StateMachine.class, ReloadedMachines.class)
            .map(type -> type.getProtectionDomain().getCodeSource())
            .toList();

    /** Dependencies that the library shares with applications. Jackson, for example, must recognize its annotations. */
    private static final List<String> SHARED_PACKAGES = List.of("com.fasterxml.jackson.", "org.slf4j.");

    private ReloadedMachines() {}

    /** Returns one instance per class loader, or none if the factory cannot be reloaded. */
    static List<StateMachine> of(Supplier<? extends StateMachine> factory) {
        try {
            // The JVM gives each serializable lambda this method, which describes the code behind it.
            Method describe = factory.getClass().getDeclaredMethod("writeReplace");
            describe.setAccessible(true);
            SerializedLambda lambda = (SerializedLambda) describe.invoke(factory);
            List<StateMachine> copies = new ArrayList<>();
            for (int i = 0; i < COPY_COUNT; i++) {
                copies.add(create(
                        lambda, new ReloadingClassLoader(factory.getClass().getClassLoader())));
            }
            return copies;
        } catch (ReflectiveOperationException | RuntimeException | LinkageError e) {
            LOG.warn(
                    "Cannot reload the classes of the state machine ({}), so the simulation will not detect hash tables"
                            + " with enum keys. Pass a constructor reference or a lambda that captures nothing directly"
                            + " to SimulatedCluster.of, or call sameClassLoader() to skip this check",
                    e.toString());
            return List.of();
        }
    }

    private static StateMachine create(SerializedLambda lambda, ClassLoader loader)
            throws ReflectiveOperationException {
        if (lambda.getCapturedArgCount() > 0) {
            throw new IllegalArgumentException("the factory captures variables");
        }
        Class<?> owner = loader.loadClass(lambda.getImplClass().replace('/', '.'));
        if (lambda.getImplMethodKind() == MethodHandleInfo.REF_newInvokeSpecial) {
            Constructor<?> constructor = owner.getDeclaredConstructor();
            constructor.setAccessible(true);
            return (StateMachine) constructor.newInstance();
        }
        Method method = owner.getDeclaredMethod(lambda.getImplMethodName());
        method.setAccessible(true);
        return (StateMachine) method.invoke(null);
    }

    /** Defines its own copy of every application class. */
    private static final class ReloadingClassLoader extends ClassLoader {
        ReloadingClassLoader(ClassLoader original) {
            super(original);
        }

        @Override
        protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            Class<?> loaded = findLoadedClass(name);
            if (loaded != null) {
                return loaded;
            }
            Class<?> original = getParent().loadClass(name);
            if (isShared(original)) {
                return original;
            }
            try (InputStream in = original.getResourceAsStream("/" + name.replace('.', '/') + ".class")) {
                if (in == null) {
                    return original;
                }
                byte[] code = in.readAllBytes();
                return defineClass(name, code, 0, code.length, original.getProtectionDomain());
            } catch (IOException e) {
                throw new ClassNotFoundException(name, e);
            }
        }

        private static boolean isShared(Class<?> type) {
            ClassLoader loader = type.getClassLoader();
            return loader == null
                    || loader.equals(getPlatformClassLoader())
                    || SHARED_CODE_SOURCES.contains(type.getProtectionDomain().getCodeSource())
                    || SHARED_PACKAGES.stream().anyMatch(type.getName()::startsWith);
        }
    }
}
