package io.pbft.client.admin.internal;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.membership.TimerInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Lists and cancels the timers that clients have set. */
public final class TimerChanges {
    private final AdminConnection connection;

    public TimerChanges(AdminConnection connection) {
        this.connection = connection;
    }

    public List<TimerInfo> list(Predicate<TimerInfo> wanted) {
        List<TimerInfo> timers = new ArrayList<>();
        Bytes from = Bytes.EMPTY;
        do {
            AdminResult.TimerPage page =
                    connection.call(new AdminOperation.ListTimers(from), AdminResult.TimerPage.class);
            page.timers().stream().filter(wanted).forEach(timers::add);
            from = page.nextKey();
        } while (!from.isEmpty());
        return timers;
    }

    /**
     * Cancels timers of a client and returns their number.
     *
     * @param name empty for all timers of the client
     */
    public long cancel(int client, String name) {
        long total = 0;
        long cancelled;
        do {
            cancelled =
                    connection.cancelTimers(new TimerCancellation(client, name, AdminConnection.validUntilMillis()));
            total += cancelled;
            // One round removes a name from all services. More rounds would race with a client that renews its lease.
        } while (cancelled > 0 && name.isEmpty());
        return total;
    }
}
