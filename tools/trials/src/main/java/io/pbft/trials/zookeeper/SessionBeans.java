package io.pbft.trials.zookeeper;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.management.JMException;
import javax.management.MBeanServer;
import javax.management.ObjectName;

/**
 * Registers an MBean for each session of a front end, because ZooKeeper's tests use JMX to check whether a client has a
 * session.
 */
final class SessionBeans implements AutoCloseable {
    private static final Pattern SESSION_ID_PATTERN = Pattern.compile("sid=(0x[1-9a-f][0-9a-f]*)");
    private static final int POLL_MILLIS = 25;
    private static final int RESPONSE_MILLIS_MAX = 2_000;

    /** JMX requires an interface named after the bean class with the suffix {@code MBean}. */
    public interface NameMBean {}

    /** A bean without attributes. */
    public static final class Name implements NameMBean {}

    private final MBeanServer beans = ManagementFactory.getPlatformMBeanServer();
    private final InetSocketAddress frontEnd;
    private final Thread thread = new Thread(this::pollSessions, "session-beans");
    private final Set<String> registeredNames = new HashSet<>();

    SessionBeans(InetSocketAddress frontEnd) {
        this.frontEnd = frontEnd;
        thread.setDaemon(true);
        thread.start();
    }

    private void pollSessions() {
        try {
            while (!Thread.currentThread().isInterrupted()) {
                syncBeans(sessions());
                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private Set<String> sessions() {
        Set<String> sessions = new HashSet<>();
        try (Socket socket = new Socket()) {
            socket.connect(frontEnd, RESPONSE_MILLIS_MAX);
            socket.setSoTimeout(RESPONSE_MILLIS_MAX);
            socket.getOutputStream().write("cons".getBytes(StandardCharsets.US_ASCII));
            String response = new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
            Matcher session = SESSION_ID_PATTERN.matcher(response);
            while (session.find()) {
                sessions.add(session.group(1));
            }
            return sessions;
        } catch (IOException e) {
            return registeredNames;
        }
    }

    private void syncBeans(Set<String> sessions) {
        try {
            for (String session : sessions) {
                if (registeredNames.add(session)) {
                    beans.registerMBean(new Name(), beanName(session));
                }
            }
            for (String gone : Set.copyOf(registeredNames)) {
                if (!sessions.contains(gone)) {
                    beans.unregisterMBean(beanName(gone));
                    registeredNames.remove(gone);
                }
            }
        } catch (JMException e) {
            throw new IllegalStateException(e);
        }
    }

    private static ObjectName beanName(String session) throws JMException {
        return new ObjectName("org.apache.ZooKeeperService:name0=pbft,name1=Connections,name2=" + session);
    }

    @Override
    public void close() {
        thread.interrupt();
        try {
            thread.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        syncBeans(Set.of());
    }
}
