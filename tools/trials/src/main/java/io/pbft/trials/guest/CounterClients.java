package io.pbft.trials.guest;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Valkey clients that increment one counter, check every reply and never reconnect. Thread-safe. */
final class CounterClients implements AutoCloseable {
    static final int CONNECTIONS = 10;

    /** A value that every client reads back, so that a bit flip in it reaches the faulty replica's replies. */
    static final String CANARY = "canary-5f3a9c1e7b2d4086";

    private static final int TIMEOUT_MILLIS = 30_000;

    private final List<Socket> sockets = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final BitSet seenValues = new BitSet();
    private long count;
    private long longestNanos;
    private @Nullable IOException failure;
    private volatile boolean stopping;

    CounterClients(int port) throws IOException {
        for (int i = 0; i < CONNECTIONS; i++) {
            Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            sockets.add(socket);
            threads.add(new Thread(() -> increment(socket), "counter-" + i));
        }
        Socket first = sockets.get(0);
        send(first, "SET counter 0\r\n");
        expect("\\+OK", reader(first));
        threads.forEach(Thread::start);
    }

    private void increment(Socket socket) {
        try {
            BufferedReader in = reader(socket);
            send(socket, "SET canary " + CANARY + "\r\n");
            expect("\\+OK", in);
            while (!stopping) {
                long start = System.nanoTime();
                send(socket, "INCR counter\r\nGET canary\r\n");
                int value = Integer.parseInt(expect(":\\d+", in).substring(1));
                expect("\\$" + CANARY.length(), in);
                expect(CANARY, in);
                record(value, System.nanoTime() - start);
            }
        } catch (IOException e) {
            fail(e);
        }
    }

    private static BufferedReader reader(Socket socket) throws IOException {
        return new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
    }

    private static void send(Socket socket, String commands) throws IOException {
        socket.getOutputStream().write(commands.getBytes(StandardCharsets.UTF_8));
    }

    private static String expect(String regex, BufferedReader in) throws IOException {
        String line = String.valueOf(in.readLine());
        Shell.check(line.matches(regex), "Expected the reply " + regex + ", but received " + line);
        return line;
    }

    private synchronized void record(int value, long nanos) throws IOException {
        Shell.check(!seenValues.get(value), "The counter repeated the value " + value);
        seenValues.set(value);
        count++;
        longestNanos = Math.max(longestNanos, nanos);
    }

    private synchronized void fail(IOException cause) {
        failure = failure == null ? cause : failure;
    }

    /** @throws IOException if a client has failed */
    synchronized long count() throws IOException {
        if (failure != null) {
            throw new IOException("A client failed: " + failure.getMessage(), failure);
        }
        return count;
    }

    /** Returns the longest response time since the last call. */
    synchronized long takeLongestPauseMillis() {
        long millis = longestNanos / 1_000_000;
        longestNanos = 0;
        return millis;
    }

    /** Stops the clients, checks that they saw each value from 1 exactly once, and returns the last value. */
    long stopAndCheck() throws IOException, InterruptedException {
        stopping = true;
        for (Thread thread : threads) {
            thread.join();
        }
        synchronized (this) {
            Shell.check(
                    seenValues.nextClearBit(1) == count() + 1,
                    "The counter skipped the value " + seenValues.nextClearBit(1));
            return count;
        }
    }

    @Override
    public void close() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
    }
}
