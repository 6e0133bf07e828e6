package io.pbft.zookeeper.mirror;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Keys;
import io.pbft.zookeeper.tree.TreeCodec;
import io.pbft.zookeeper.tree.TreeEvent;
import io.pbft.zookeeper.tree.TreeLog;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.TreeResult;
import java.util.ArrayList;
import java.util.List;

/** Reassembles events from pages of the {@link TreeLog}. An event can span several pages. Not thread-safe. */
public final class LogPages {
    private final long after;
    private long block;
    private int part;

    /** The bytes of an incomplete event. */
    private Bytes partial = Bytes.EMPTY;

    /** @param after the zxid of the last event that the caller already has */
    public LogPages(long after) {
        this.after = after;
        this.block = TreeLog.block(after + 1);
    }

    /** Returns the request for the next page. */
    public TreeRequest next() {
        return new TreeRequest.Log(block, part);
    }

    /** Returns the events that this page completes, in zxid order. */
    public List<TreeEvent> take(TreeResult.Page page) {
        List<TreeEvent> events = new ArrayList<>();
        for (StateView.Entry entry : page.entries()) {
            long of = Keys.number(entry.key(), 0);
            part = of == block ? part + 1 : 1;
            block = of;
            partial = partial.concat(entry.value());
            complete(events);
        }
        return events;
    }

    private void complete(List<TreeEvent> events) {
        int from = 0;
        while (partial.size() - from >= Integer.BYTES) {
            int content = from + Integer.BYTES;
            int end = content + partial.slice(from, content).asReadOnlyBuffer().getInt();
            if (end > partial.size()) {
                break;
            }
            TreeEvent event = TreeCodec.event(partial.slice(content, end));
            if (event.zxid() > after) {
                events.add(event);
            }
            from = end;
        }
        partial = partial.slice(from, partial.size());
    }
}
