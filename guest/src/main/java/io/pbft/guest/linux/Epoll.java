package io.pbft.guest.linux;

import static io.pbft.guest.linux.Errno.EINVAL;
import static io.pbft.guest.linux.Errno.require;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;

/** An epoll instance, with level-triggered, edge-triggered and one-shot registrations. Instances cannot be nested. */
final class Epoll extends OpenFile {
    private static final int ADD = 1;
    private static final int DELETE = 2;
    private static final int MODIFY = 3;
    private static final int ONE_SHOT = 1 << 30;
    private static final int EDGE_TRIGGERED = 1 << 31;
    private static final int EVENT_BYTES = 16;
    private static final int ITEMS_MAX = 16_384;
    private static final int WATCHERS_MAX = Scheduler.THREADS_MAX;

    /** The registration of one descriptor. */
    final class Item {
        private int fd;
        private OpenFile file;
        /** The events and mode bits, or 0 after a one-shot registration has fired. */
        private int interest;

        private long data;

        private Item(int fd, OpenFile file) {
            this.fd = fd;
            this.file = file;
        }

        void notice(int events) {
            kernel.charge(20);
            if ((interest & events) != 0 && candidates.add(fd)) {
                changed(IN);
            }
        }

        void remove() {
            kernel.charge(50 + file.watchers.size());
            file.watchers.remove(this);
            items.remove(fd);
            candidates.remove(fd);
            kernel.descriptors.epollItems--;
        }

        private Item code(Coder coder) {
            fd = coder.integer(fd);
            file = kernel.descriptors.code(coder, file);
            interest = coder.integer(interest);
            data = coder.number(data);
            if (coder.decoding) {
                file.watchers.add(this);
            }
            return this;
        }
    }

    private final TreeMap<Integer, Item> items = new TreeMap<>();
    /** The descriptors that may be ready, so that a wait does not scan the idle ones. */
    private final TreeSet<Integer> candidates = new TreeSet<>();
    /** The descriptor that the next wait starts at, so that a small event array does not starve the others. */
    private int cursor;

    Epoll(Kernel kernel) {
        super(kernel, Kind.EPOLL);
    }

    long control(int operation, int fd, long event) {
        OpenFile file = kernel.descriptors.get(fd);
        require(file.kind != Kind.NAMED, Errno.EPERM);
        require(file.kind != Kind.EPOLL && operation >= ADD && operation <= MODIFY, EINVAL);
        ByteBuffer given = operation == DELETE ? null : kernel.space.readStruct(event, EVENT_BYTES);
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
            file.watchers.add(item);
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
            Integer next = candidates.ceiling(cursor);
            Item item = Objects.requireNonNull(items.get(next != null ? next : candidates.first()));
            cursor = item.fd + 1;
            int ready = item.file.events() & item.interest;
            if (ready != 0) {
                kernel.space.writeLongs(events + (long) EVENT_BYTES * count++, ready, item.data);
                item.interest = (item.interest & ONE_SHOT) != 0 ? 0 : item.interest;
            }
            if (ready == 0 || item.interest == 0 || (item.interest & EDGE_TRIGGERED) != 0) {
                candidates.remove(item.fd);
            }
        }
        cursor = count == max ? cursor : 0;
        return count > 0 || task.timesOut(kernel.now, timeout) ? count : task.block(Task.Wait.FILE, id, false);
    }

    @Override
    int events() {
        // Dropping stale candidates keeps repeated calls cheap.
        while (!candidates.isEmpty()) {
            kernel.charge(40);
            Item item = Objects.requireNonNull(items.get(candidates.first()));
            if ((item.file.events() & item.interest) != 0) {
                return IN;
            }
            candidates.remove(item.fd);
        }
        return 0;
    }

    @Override
    void release() {
        List.copyOf(items.values()).forEach(Item::remove);
    }

    @Override
    void code(Coder coder) {
        super.code(coder);
        coder.map(
                items,
                0,
                coder::integer,
                new Item(0, this),
                item -> (coder.decoding ? new Item(0, this) : item).code(coder));
        coder.collection(candidates, 0, coder::integer);
        cursor = coder.integer(cursor);
    }
}
