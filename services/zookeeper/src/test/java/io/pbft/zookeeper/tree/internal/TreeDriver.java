package io.pbft.zookeeper.tree.internal;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.testing.ForwardingState;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.replica.Operation;
import io.pbft.zookeeper.mirror.LogEventAssembler;
import io.pbft.zookeeper.mirror.TreeMirror;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.TreeRequest.SessionWrite;
import io.pbft.zookeeper.tree.Write;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Executes requests on one {@link TreeMachine} without a cluster. */
public final class TreeDriver {
    /** A valid public key for sessions that never move. */
    static final Bytes KEY =
            new Ed25519().signer(Bytes.wrap(new byte[32])).publicKey().encoded();

    public static final long FRONT_END_ID = 7;

    public final TreeMachine machine;
    public final State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();

    /** The notice that the last operation emitted. */
    public Optional<ChangeNotice> notice = Optional.empty();

    public long timeMillis = 1_000_000;
    SizeLimit sizeLimit = SizeLimit.NONE;
    private long seq;
    private long number;

    /** The number of entries that the scans of operations have returned. */
    int entriesScanned;

    public TreeDriver() {
        this(TreeMachine.version2());
    }

    TreeDriver(TreeMachine machine) {
        this.machine = machine;
    }

    public Bytes apply(int client, Bytes payload) {
        seq++;
        notice = Optional.empty();
        return machine.apply(new Operation(payload, client, seq, timeMillis, Digest.ZERO), new CapturingState());
    }

    public Bytes query(int client, Bytes payload) {
        return machine.query(new Operation(payload, client, seq, timeMillis, Digest.ZERO), state);
    }

    /** Wraps the state to capture emitted notices. */
    private final class CapturingState extends ForwardingState {
        CapturingState() {
            super(state);
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            List<Entry> entries = state.scan(prefix, from, limit);
            entriesScanned += entries.size();
            return entries;
        }

        @Override
        public SizeLimit sizeLimit() {
            return sizeLimit;
        }

        @Override
        public void emit(Bytes key, Bytes body) {
            notice = Optional.of(ChangeNotice.decode(body));
        }
    }

    /** Executes a heartbeat as cluster client 0. */
    public TreeResult.WriteResult beat(long speaker, long clockMillis) {
        return beat(0, speaker, clockMillis);
    }

    public TreeResult.WriteResult beat(int client, long speaker, long clockMillis) {
        return TreeResult.WriteResult.decode(apply(client, new TreeRequest.Beat(speaker, clockMillis).encode()));
    }

    /** Executes one write and returns its event. */
    public TreeEvent write(int client, long speaker, long session, int turn, List<Id> ids, Write write) {
        SessionWrite request = new SessionWrite(++number, session, turn, ids, write);
        Bytes result = apply(client, new TreeRequest.Writes(speaker, List.of(request)).encode());
        return TreeResult.WriteResult.decode(result).events().get(0);
    }

    /** Uploads one write in parts and reads its event from the log. */
    TreeEvent writeLarge(long session, Write write) {
        Bytes whole = TreeRequest.encode(new SessionWrite(++number, session, 1, List.of(), write));
        int parts = 0;
        for (int from = 0; from < whole.size(); from += TreeRequest.WRITE_BYTES_MAX) {
            Bytes part = whole.slice(from, Math.min(whole.size(), from + TreeRequest.WRITE_BYTES_MAX));
            apply(0, new TreeRequest.Part(FRONT_END_ID, parts, part).encode());
            parts++;
        }
        Bytes result = apply(0, new TreeRequest.Whole(FRONT_END_ID, parts).encode());
        LogEventAssembler pages =
                new LogEventAssembler(TreeResult.WriteResult.decode(result).zxid() - 1);
        List<TreeEvent> events = List.of();
        while (events.isEmpty()) {
            events = pages.addPage(
                    TreeResult.Page.decode(query(0, pages.nextRequest().encode())));
        }
        return events.get(0);
    }

    public TreeEvent write(long session, Write write) {
        return write(0, FRONT_END_ID, session, 1, List.of(), write);
    }

    public long open(long speaker, int timeoutMillis) {
        return write(0, speaker, 0, 0, List.of(), new Write.OpenSession(timeoutMillis, KEY))
                .session();
    }

    /** Loads the current tree page by page, as a front end does. */
    public TreeMirror load() {
        List<StateView.Entry> entries = new ArrayList<>();
        Bytes from = Bytes.EMPTY;
        TreeResult.Page page;
        do {
            page = TreeResult.Page.decode(query(0, new TreeRequest.Entries(from).encode()));
            entries.addAll(page.entries());
            from = page.entries().isEmpty()
                    ? from
                    : StateBuffer.keyPlusZeroByte(
                            page.entries().get(page.entries().size() - 1).key());
        } while (page.more());
        return new TreeMirror(entries);
    }
}
