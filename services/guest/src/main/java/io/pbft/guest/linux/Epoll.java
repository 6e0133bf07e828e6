package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.require;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.TreeMap;

/** An epoll instance, with level-triggered, edge-triggered and one-shot registrations. Instances cannot be nested. */
final class Epoll extends OpenFile {
    private static final int ADD = 1;
    private static final int DELETE = 2;
    private static final int MODIFY = 3;
    private static final int ONE_SHOT = 1 << 30;
    private static final int EDGE_TRIGGERED = 1 << 31;
    private static final int EVENT_BYTES = 16;
    private static final int ITEMS_MAX = 2 * Descriptors.DESCRIPTORS_MAX;
    private static final int WATCHERS_MAX = Scheduler.THREADS_MAX;

    /** The registration of one descriptor. */
    final class Item {
        private int fd;
        private OpenFile file;
        /** The events and mode bits, or 0 after a one-shot registration has fired. */
        private int interest;

        private long data;
        /** The key in {@link #maybeReadyItems}, or 0. */
        private long readyOrder;

        private Item(int fd, OpenFile file) {
            this.fd = fd;
            this.file = file;
        }

        void onEvents(int events) {
            kernel.charge(20);
            if ((interest & events) != 0 && readyOrder == 0) {
                enqueue();
                notifyWatchers(IN);
            }
        }

        private void enqueue() {
            readyOrder = ++lastReadyOrder;
            maybeReadyItems.put(readyOrder, this);
        }

        private void dequeue() {
            maybeReadyItems.remove(readyOrder);
            readyOrder = 0;
        }

        private long watcherKey() {
            return id * Descriptors.DESCRIPTORS_MAX + fd;
        }

        void remove() {
            kernel.charge(100);
            file.epollItems.remove(watcherKey());
            items.remove(fd);
            dequeue();
            kernel.descriptors.epollItemCount--;
        }

        private Item encodeOrDecode(StateCodec coder) {
            fd = coder.int32(fd);
            file = kernel.descriptors.encodeOrDecode(coder, file);
            interest = coder.int32(interest);
            data = coder.int64(data);
            readyOrder = coder.int64(readyOrder);
            if (coder.decoding) {
                file.epollItems.put(watcherKey(), this);
                if (readyOrder != 0) {
                    maybeReadyItems.put(readyOrder, this);
                }
            }
            return this;
        }
    }

    private final TreeMap<Integer, Item> items = new TreeMap<>();
    /** The registrations that may be ready, by ticket. As in Linux, a wait reports them in the order of their events. */
    private final TreeMap<Long, Item> maybeReadyItems = new TreeMap<>();

    private long lastReadyOrder;

    Epoll(Kernel kernel) {
        super(kernel, Kind.EPOLL);
    }

    long control(int operation, int fd, long event) {
        OpenFile file = kernel.descriptors.get(fd);
        require(file.kind != Kind.NAMED, Errno.EPERM);
        require(file.kind != Kind.EPOLL && operation >= ADD && operation <= MODIFY, EINVAL);
        ByteBuffer eventStruct = operation == DELETE ? null : kernel.addressSpace.readStruct(event, EVENT_BYTES);
        Item item = items.get(fd);
        if (item != null && item.file.id != file.id) {
            // The descriptor was closed and reused while a duplicate kept its previous file open.
            item.remove();
            item = null;
        }
        if (item == null) {
            require(operation == ADD, Errno.ENOENT);
            require(
                    kernel.descriptors.epollItemCount < ITEMS_MAX && file.epollItems.size() < WATCHERS_MAX,
                    Errno.ENOSPC);
            item = new Item(fd, file);
            items.put(fd, item);
            file.epollItems.put(item.watcherKey(), item);
            kernel.descriptors.epollItemCount++;
        } else {
            require(operation != ADD, Errno.EEXIST);
        }
        if (eventStruct == null) {
            item.remove();
        } else {
            item.interest = eventStruct.getInt(0) | ERR | HUP;
            item.data = eventStruct.getLong(8);
            item.onEvents(file.readyEvents());
        }
        return 0;
    }

    long await(Task task, long events, int max, long timeout) {
        require(max > 0, EINVAL);
        int count = 0;
        for (int remaining = maybeReadyItems.size(); remaining > 0 && count < max; remaining--) {
            kernel.charge(40);
            Item item = maybeReadyItems.firstEntry().getValue();
            int ready = item.file.readyEvents() & item.interest;
            if (ready != 0) {
                kernel.addressSpace.writeLongs(events + (long) EVENT_BYTES * count++, ready, item.data);
                item.interest = (item.interest & ONE_SHOT) != 0 ? 0 : item.interest;
            }
            item.dequeue();
            if (ready != 0 && item.interest != 0 && (item.interest & EDGE_TRIGGERED) == 0) {
                item.enqueue();
            }
        }

        return count > 0 || task.armAndCheckDeadline(kernel.nowNanos, timeout)
                ? count
                : task.block(Task.Wait.FILE, id, false);
    }

    @Override
    int readyEvents() {
        // Dropping stale candidates keeps repeated calls cheap.
        while (!maybeReadyItems.isEmpty()) {
            kernel.charge(40);
            Item item = maybeReadyItems.firstEntry().getValue();
            if ((item.file.readyEvents() & item.interest) != 0) {
                return IN;
            }
            item.dequeue();
        }
        return 0;
    }

    @Override
    void release() {
        List.copyOf(items.values()).forEach(Item::remove);
    }

    @Override
    void encodeOrDecode(StateCodec coder) {
        super.encodeOrDecode(coder);
        coder.map(
                items,
                0,
                coder::int32,
                new Item(0, this),
                item -> (coder.decoding ? new Item(0, this) : item).encodeOrDecode(coder));
        lastReadyOrder = coder.int64(lastReadyOrder);
    }
}
