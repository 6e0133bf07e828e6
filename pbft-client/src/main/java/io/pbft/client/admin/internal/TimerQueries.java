package io.pbft.client.admin.internal;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.TimerInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Lists the timers that clients have set. */
public final class TimerQueries {
    private final AdminConnection connection;

    public TimerQueries(AdminConnection connection) {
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
}
