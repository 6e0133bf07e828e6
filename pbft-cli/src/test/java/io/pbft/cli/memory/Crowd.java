package io.pbft.cli.memory;

import java.io.IOException;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** The connections of one load. They stay open until the load is closed, so that their memory adds up. */
final class Crowd implements AutoCloseable {
    /** The action of one connection. */
    interface Step {
        /** Returns the outcome, such as an HTTP status. */
        String run(Peer peer) throws IOException;
    }

    /** The number of times that each outcome has occurred. */
    final Map<String, Integer> outcomes = new ConcurrentSkipListMap<>();

    private final int port;
    private final List<Peer> peers = new ArrayList<>();

    Crowd(int port) {
        this.port = port;
    }

    /** Opens connections, and runs a step on all of them at once. */
    void each(int connections, Step step) throws Exception {
        int first = peers.size();
        for (int i = 0; i < connections; i++) {
            peers.add(new Peer(port));
        }
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<String>> started = peers.subList(first, peers.size()).stream()
                    .map(peer -> threads.submit(() -> outcomeOf(peer, step)))
                    .toList();
            for (Future<String> outcome : started) {
                count(outcome.get());
            }
        }
    }

    void count(String outcome) {
        outcomes.merge(outcome, 1, Integer::sum);
    }

    static String outcomeOf(Peer peer, Step step) {
        try {
            return step.run(peer);
        } catch (SocketTimeoutException e) {
            return "timeout";
        } catch (IOException e) {
            return "closed";
        }
    }

    @Override
    public void close() throws IOException {
        for (Peer peer : peers) {
            peer.close();
        }
    }
}
