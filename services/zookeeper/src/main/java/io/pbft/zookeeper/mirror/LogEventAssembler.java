package io.pbft.zookeeper.mirror;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.Keys;
import io.pbft.zookeeper.tree.internal.TreeCodec;
import io.pbft.zookeeper.tree.internal.TreeEvent;
import io.pbft.zookeeper.tree.internal.TreeLog;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.util.ArrayList;
import java.util.List;

/** Reassembles events from pages of the {@link TreeLog}. An event can span several pages. Not thread-safe. */
public final class LogEventAssembler {
    private final long afterZxid;
    private long block;
    private int part;

    /** The bytes of an incomplete event. */
    private Bytes partialEvent = Bytes.EMPTY;

    /** @param afterZxid the zxid of the last event that the caller already has */
    public LogEventAssembler(long afterZxid) {
        this.afterZxid = afterZxid;
        this.block = TreeLog.blockOf(afterZxid + 1);
    }

    /** Returns the request for the next page. */
    public TreeRequest nextRequest() {
        return new TreeRequest.Log(block, part);
    }

    /** Returns the events that this page completes, in zxid order. */
    public List<TreeEvent> addPage(TreeResult.Page page) {
        List<TreeEvent> events = new ArrayList<>();
        for (StateView.Entry entry : page.entries()) {
            long of = Keys.decodeNumber(entry.key(), 0);
            if (of != block) {
                // No event spans blocks. An incomplete event remains only if its block was deleted between two pages.
                partialEvent = Bytes.EMPTY;
                block = of;
                part = 0;
            }
            part++;
            partialEvent = partialEvent.concat(entry.value());
            extractCompleteEvents(events);
        }
        return events;
    }

    private void extractCompleteEvents(List<TreeEvent> events) {
        int from = 0;
        while (partialEvent.size() - from >= Integer.BYTES) {
            int content = from + Integer.BYTES;
            int end = content
                    + partialEvent.slice(from, content).asReadOnlyBuffer().getInt();
            if (end > partialEvent.size()) {
                break;
            }
            TreeEvent event = TreeCodec.decodeEvent(partialEvent.slice(content, end));
            if (event.zxid() > afterZxid) {
                events.add(event);
            }
            from = end;
        }
        partialEvent = partialEvent.slice(from, partialEvent.size());
    }
}
