package io.pbft.trials.zookeeper;

import java.util.Properties;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.jspecify.annotations.Nullable;

/**
 * Runs JUnit's console launcher with {@link FrontEndFactory} as ZooKeeper's connection factory.
 *
 * <p>The factory is selected by a system property. If a test changed or cleared that property, all later tests would silently run
 * against a real ZooKeeper server. This launcher makes such a test fail instead.
 */
public final class SuiteLauncher {
    static final String JUNIT_LAUNCHER_CLASS = "org.junit.platform.console.ConsoleLauncher";

    private SuiteLauncher() {}

    public static void main(String[] args) throws ReflectiveOperationException {
        System.setProperties(new PinnedProperties(System.getProperties()));
        Class.forName(JUNIT_LAUNCHER_CLASS).getMethod("main", String[].class).invoke(null, (Object) args);
    }

    /** System properties in which the connection factory cannot be changed. */
    static final class PinnedProperties extends Properties {
        private static final long serialVersionUID = 1L;

        PinnedProperties(Properties initial) {
            putAll(initial);
            super.put(ServerCnxnFactory.ZOOKEEPER_SERVER_CNXN_FACTORY, FrontEndFactory.class.getName());
        }

        @Override
        public synchronized @Nullable Object put(Object key, Object value) {
            requireUnpinned(key);
            return super.put(key, value);
        }

        @Override
        public synchronized @Nullable Object remove(Object key) {
            requireUnpinned(key);
            return super.remove(key);
        }

        private static void requireUnpinned(Object key) {
            if (key.equals(ServerCnxnFactory.ZOOKEEPER_SERVER_CNXN_FACTORY)) {
                throw new IllegalStateException("This test changes " + key
                        + ", which would bypass the front end. Exclude it in zookeeper-tests.txt.");
            }
        }
    }
}
