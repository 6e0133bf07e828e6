package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.core.Connection.Request;
import io.pbft.zookeeper.tree.Mirror;
import io.pbft.zookeeper.tree.Notice;
import io.pbft.zookeeper.tree.TreeEvent;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.TreeRequest.SessionWrite;
import io.pbft.zookeeper.tree.TreeResult;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A front end: programs on one side, replicas on the other. Every input says what time it is, in milliseconds from anywhere, and
 * {@link #settle} follows on each that came, or on several that came together. NOT thread-safe.
 *
 * <pre>
 *   programs -> Programs -> WriteQueue -> replicas -> Feed -> Mirror, Watches -> programs
 * </pre>
 */
public final class FrontEnd {
    /** How often it is looked whether other front ends have written something, where the cluster keeps no events. */
    private static final int LOOK_MILLIS = 20;

    private static final int RETRY_MILLIS = 1_000;
    private static final int SILENT_MILLIS = 500;

    /**
     * Who this front end is.
     *
     * @param speaker a random number above 0 for this run of it
     * @param client which client of the cluster it is
     * @param treeBytesMax memory that the tree may take
     */
    public record Settings(long speaker, int client, long treeBytesMax) {}

    /** The tree does not fit into the memory of this front end. */
    public static final class TreeTooLarge extends RuntimeException {
        private static final long serialVersionUID = 1L;

        TreeTooLarge(long bytesMax) {
            super("the tree takes more than " + (bytesMax >> 20)
                    + " MiB of memory, the most that this front end may give it:"
                    + " start Java with a larger heap, such as -Xmx2g");
        }
    }

    /** Makes the passwords of sessions. */
    public interface Secrets {
        /** 16 bytes that nobody can guess. */
        Bytes password();
    }

    private enum Kind {
        WRITES,
        BEAT,
        PAGE,
        SYNC
    }

    /** What the replicas were asked; for a sync, for whom. */
    private record Question(Kind kind, List<Request> syncs) {}

    private final Settings settings;
    private final Secrets secrets;
    private final Effects effects;
    private final Gate gate;
    private final Feed feed = new Feed(this::ask);
    private final Lease lease = new Lease();
    private final WriteQueue writes;
    private final TreeMap<Long, Connection> connections = new TreeMap<>();
    private final TreeMap<Long, Question> questions = new TreeMap<>();
    private final Traffic traffic = new Traffic();
    private long sweptMillis = Long.MIN_VALUE / 2;
    private long question;
    private long number;
    private int speakers = 1;
    private boolean told;
    private long lookedMillis = Long.MIN_VALUE / 2;
    private long silentMillis = Long.MIN_VALUE / 2;
    private String lastFailure = "";

    /** Empty until the tree is here. */
    private @Nullable Programs programs;

    public FrontEnd(Settings settings, Secrets secrets, Effects effects) {
        this.settings = settings;
        this.secrets = secrets;
        this.effects = effects;
        this.gate = new Gate(effects);
        this.writes = new WriteQueue(settings.speaker());
    }

    /** @param address the program's, as text */
    public void connected(long connection, String address, int port, long nowMillis) {
        connections.put(connection, new Connection(connection, address, port, nowMillis));
    }

    public void disconnected(long connection, long nowMillis) {
        Connection gone = connections.remove(connection);
        if (gone != null && programs != null) {
            programs.now(nowMillis);
            programs.disconnected(gone);
        }
    }

    /** @param frame without its length */
    public void received(long connection, byte[] frame, long nowMillis) {
        Connection from = connections.get(connection);
        if (from == null) {
            return;
        }
        if (from.traffic.received == 0 && !from.closing) {
            // The session now depends on the cluster. No client waits for it longer than its session timeout.
            from.deadlineMillis = nowMillis + ConnectRequest.TIMEOUT_MILLIS_MAX;
        }
        from.traffic.received++;
        traffic.received++;
        openOrClose(nowMillis);
        if (gate.isOpen() && programs != null) {
            programs.received(from, frame);
        } else {
            from.inbox.add(frame);
        }
    }

    /** Whether a connection has so much open that nothing should be read from it. */
    public boolean isFull(long connection) {
        Connection from = connections.get(connection);
        return from != null && from.isFull();
    }

    /** The replicas' answer to a question. */
    public void answered(long asked, Bytes result, long nowMillis) {
        Question was = questions.remove(asked);
        if (was == null) {
            return;
        }
        openOrClose(nowMillis);
        switch (was.kind()) {
            case WRITES -> {
                writes.done();
                feed.written(TreeResult.Written.decode(result));
            }
            case BEAT -> {
                TreeResult.Written written = TreeResult.Written.decode(result);
                speakers = written.speakers();
                lease.executed(written.zxid());
                feed.written(written);
                if (!feed.isStarted()) {
                    feed.start();
                }
            }
            case PAGE -> {
                if (!feed.page(TreeResult.Page.decode(result))) {
                    beginAnew(nowMillis);
                }
            }
            case SYNC -> {
                long zxid = TreeResult.Page.decode(result).zxid();
                feed.heardOf(zxid);
                was.syncs().forEach(request -> request.zxid = zxid);
            }
        }
    }

    /** Whether {@link #changed} is called for each operation that changed the tree; until then the replicas are asked. */
    public void told(boolean byEvents) {
        told = byEvents;
        if (byEvents) {
            // Nobody has told what changed right before.
            feed.look();
        }
    }

    /** Somebody has changed the tree. */
    public void changed(Notice notice) {
        if (notice.speaker() != settings.speaker()) {
            feed.heardOf(notice.zxid());
        }
    }

    /** There is no answer to a question, and will be none; whether it was executed is unknown. */
    public void failed(long asked, String why, long nowMillis) {
        Question was = questions.remove(asked);
        if (was == null) {
            return;
        }
        openOrClose(nowMillis);
        if (!why.equals(lastFailure)) {
            effects.note("the cluster did not do what it was asked: " + why);
            lastFailure = why;
        }
        switch (was.kind()) {
            case WRITES -> {
                List<SessionWrite> lost = writes.failed();
                if (programs != null) {
                    programs.unknown(lost);
                }
            }
            case BEAT -> lease.failed();
            case PAGE -> feed.failed();
            case SYNC -> {
                if (programs != null) {
                    programs.failed(was.syncs());
                }
            }
        }
    }

    /** Time passes: every few milliseconds. */
    public void tick(long nowMillis) {
        openOrClose(nowMillis);
        if (lease.isDue(nowMillis)) {
            lease.sent(nowMillis);
            order(Kind.BEAT, new TreeRequest.Beat(settings.speaker(), nowMillis));
        }
        long pause = feed.isStalled() ? RETRY_MILLIS : LOOK_MILLIS;
        if (((speakers > 1 && !told) || feed.isStalled()) && nowMillis - lookedMillis >= pause) {
            lookedMillis = nowMillis;
            feed.look();
        }
        if (gate.isOpen() && programs != null && nowMillis - silentMillis >= SILENT_MILLIS) {
            silentMillis = nowMillis;
            programs.endSilent();
        }
        if (nowMillis - sweptMillis >= SILENT_MILLIS) {
            sweptMillis = nowMillis;
            abortOverdue(nowMillis);
        }
    }

    /** Bypasses the gate, so that connections without a session cannot accumulate during an outage. */
    private void abortOverdue(long nowMillis) {
        for (Connection connection : List.copyOf(connections.values())) {
            if (nowMillis >= connection.deadlineMillis) {
                disconnected(connection.number, nowMillis);
                effects.abort(connection.number);
            }
        }
    }

    /**
     * Takes the events that are here, and sends what has gathered.
     *
     * @throws TreeTooLarge when this front end can only end
     */
    public void settle(long nowMillis) {
        if (Math.max(feed.bytes(), programs == null ? 0 : programs.mirror().bytes()) > settings.treeBytesMax()) {
            throw new TreeTooLarge(settings.treeBytesMax());
        }
        Optional<TreeEvent> event = feed.next();
        if (programs == null && feed.isLoaded()) {
            begin(nowMillis);
            event = feed.next();
        }
        if (programs == null) {
            return;
        }
        while (event.isPresent()) {
            programs.apply(event.get());
            event = feed.next();
        }
        lease.reached(feed.place());
        openOrClose(nowMillis);
        programs.answerSyncs();
        List<Request> syncs = programs.takeSyncs();
        if (!syncs.isEmpty()) {
            long asked = ask(new Question(Kind.SYNC, syncs));
            effects.read(asked, new TreeRequest.Log(Long.MAX_VALUE, 0).encode(), true);
        }
        writes.next().ifPresent(next -> order(Kind.WRITES, next));
    }

    private void begin(long nowMillis) {
        Mirror mirror = new Mirror(feed.takeEntries());
        programs = new Programs(
                settings, secrets, gate, writes, connections, traffic, mirror, number, feed.place(), nowMillis);
        effects.note("the tree is here: " + mirror.nodes() + " nodes, " + mirror.sessions() + " sessions");
    }

    /** Events are lost, and with them watches and answers: programs connect again, and find their sessions. */
    private void beginAnew(long nowMillis) {
        effects.note("this front end is too far behind the cluster, and reads the whole tree again");
        if (programs != null) {
            number = programs.lastNumber();
        }
        programs = null;
        gate.set(false);
        for (Connection connection : connections.values()) {
            connection.beginClosing(nowMillis);
            effects.close(connection.number);
        }
        feed.start();
    }

    /** Looks whether programs may be talked to; where that has begun again, takes what came from them meanwhile. */
    private void openOrClose(long nowMillis) {
        if (programs == null) {
            return;
        }
        programs.now(nowMillis);
        boolean opens = lease.holds(nowMillis) && !gate.isOpen();
        gate.set(lease.holds(nowMillis));
        if (opens) {
            programs.forgive();
            for (Connection connection : new ArrayList<>(connections.values())) {
                boolean waits = connection.greeted && connection.session == 0;
                List<byte[]> frames = waits ? List.of() : List.copyOf(connection.inbox);
                if (!waits) {
                    connection.inbox.clear();
                }
                for (byte[] frame : frames) {
                    programs.received(connection, frame);
                }
            }
        }
    }

    /** Up to which zxid events have been taken. */
    long place() {
        return feed.place();
    }

    private void ask(TreeRequest request) {
        effects.read(ask(new Question(Kind.PAGE, List.of())), request.encode(), false);
    }

    private void order(Kind kind, TreeRequest request) {
        effects.order(ask(new Question(kind, List.of())), request.encode());
    }

    private long ask(Question asked) {
        questions.put(++question, asked);
        return question;
    }

    /** What a four-letter word is answered with. */
    public String word(String word, ProcessInfo process, long nowMillis) {
        openOrClose(nowMillis);
        return new FourLetterWords(
                        gate.isOpen() ? programs : null,
                        connections.values(),
                        traffic,
                        process,
                        settings.client(),
                        feed.place(),
                        writes.size(),
                        nowMillis)
                .answer(word);
    }
}
