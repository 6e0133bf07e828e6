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
    private static final int ITEMS_MAX = 2 * Descriptors.MAX;
    private static final int WATCHERS_MAX = Scheduler.THREADS_MAX;

    /** The registration of one descriptor. */
    final class Item {
        private int fd;
        private OpenFile file;
        /** The events and mode bits, or 0 after a one-shot registration has fired. */
        private int interest;

        private long data;
        /** The key in {@link #candidates}, or 0. */
        private long ticket;

        private Item(int fd, OpenFile file) {
            this.fd = fd;
            this.file = file;
        }

        void notice(int events) {
            kernel.charge(20);
            if ((interest & events) != 0 && ticket == 0) {
                enqueue();
                changed(IN);
            }
        }

        private void enqueue() {
            ticket = ++lastTicket;
            candidates.put(ticket, this);
        }

        private void dequeue() {
            candidates.remove(ticket);
            ticket = 0;
        }

        private long watcherKey() {
            return id * Descriptors.MAX + fd;
        }

        void remove() {
            kernel.charge(100);
            file.watchers.remove(watcherKey());
            items.remove(fd);
            dequeue();
            kernel.descriptors.epollItems--;
        }

        private Item code(StateCodec coder) {
            fd = coder.integer(fd);
            file = kernel.descriptors.code(coder, file);
            interest = coder.integer(interest);
            data = coder.number(data);
            ticket = coder.number(ticket);
            if (coder.decoding) {
                file.watchers.put(watcherKey(), this);
                if (ticket != 0) {
                    candidates.put(ticket, this);
                }
            }
            return this;
        }
    }

    private final TreeMap<Integer, Item> items = new TreeMap<>();
    /** The registrations that may be ready, by ticket. As in Linux, a wait reports them in the order of their events. */
    private final TreeMap<Long, Item> candidates = new TreeMap<>();

    private long lastTicket;

    Epoll(Kernel kernel) {
        super(kernel, Kind.EPOLL);
    }

    long control(int operation, int fd, long event) {
        OpenFile file = kernel.descriptors.get(fd);
        require(file.kind != Kind.NAMED, Errno.EPERM);
        require(file.kind != Kind.EPOLL && operation >= ADD && operation <= MODIFY, EINVAL);
        ByteBuffer given = operation == DELETE ? null : kernel.addressSpace.readStruct(event, EVENT_BYTES);
        Item item = items.get(fd);
        if (item != null && item.file.id != file.id) {
            // The descriptor was closed and reused while a duplicate kept its previous file open.
            item.remove();
            item = null;
        }
        if (item == null) {
            require(operation == ADD, Errno.ENOENT);
            require(kernel.descriptors.epollItems < ITEMS_MAX && file.watchers.size() < WATCHERS_MAX, Errno.ENOSPC);
            item = new Item(fd, file);
            items.put(fd, item);
            file.watchers.put(item.watcherKey(), item);
            kernel.descriptors.epollItems++;
        } else {
            require(operation != ADD, Errno.EEXIST);
        }
        if (given == null) {
            item.remove();
        } else {
            item.interest = given.getInt(0) | ERR | HUP;
            item.data = given.getLong(8);
            item.notice(file.events());
        }
        return 0;
    }

    long await(Task task, long events, int max, long timeout) {
        require(max > 0, EINVAL);
        int count = 0;
        for (int remaining = candidates.size(); remaining > 0 && count < max; remaining--) {
            kernel.charge(40);
            Item item = candidates.firstEntry().getValue();
            int ready = item.file.events() & item.interest;
            if (ready != 0) {
                kernel.addressSpace.writeLongs(events + (long) EVENT_BYTES * count++, ready, item.data);
                item.interest = (item.interest & ONE_SHOT) != 0 ? 0 : item.interest;
            }
            item.dequeue();
            if (ready != 0 && item.interest != 0 && (item.interest & EDGE_TRIGGERED) == 0) {
                item.enqueue();
            }
        }

        return count > 0 || task.timesOut(kernel.now, timeout) ? count : task.block(Task.Wait.FILE, id, false);
    }

    @Override
    int events() {
        // Dropping stale candidates keeps repeated calls cheap.
        while (!candidates.isEmpty()) {
            kernel.charge(40);
            Item item = candidates.firstEntry().getValue();
            if ((item.file.events() & item.interest) != 0) {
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
    void code(StateCodec coder) {
        super.code(coder);
        coder.map(
                items,
                0,
                coder::integer,
                new Item(0, this),
                item -> (coder.decoding ? new Item(0, this) : item).code(coder));
        lastTicket = coder.number(lastTicket);
    }
}
