package io.pbft.replica.host.timer;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.timer.TimerTable;
import java.util.Optional;

/**
 * An entry of the {@link TimerSchedule}.
 *
 * @param route the prefix that leads the payload through the layers to its service
 * @param payer the client whose quota is charged for the entry and for the timer's writes
 * @param content the payload, or the error text if the timer failed below feature level 5
 * @param failure the last failure of a timer that has kept its payload
 */
public record ScheduledTimer(
        Bytes route,
        String name,
        long timeMillis,
        int payer,
        boolean failed,
        Bytes content,
        Optional<Failure> failure) {
    /** @param round see {@link FailedTimers} */
    public record Failure(long round, Bytes text) {}

    /** Returns the payload that this or a later version of the service will receive. */
    public Optional<Bytes> payload() {
        return !failed || failure.isPresent() ? Optional.of(content) : Optional.empty();
    }

    ScheduledTimer asFailed(Bytes newContent, Optional<Failure> newFailure) {
        return new ScheduledTimer(route, name, timeMillis, payer, true, newContent, newFailure);
    }

    /** Returns the name of the service, which is empty for the unnamed service. */
    public String service() {
        return serviceOf(route);
    }

    static String serviceOf(Bytes route) {
        int end = route.size() - Service.withoutPrefix(route).size();
        return end == 0 ? "" : route.slice(2, end).toUtf8();
    }

    Bytes encode() {
        WireWriter out = new WireWriter();
        out.bytes(route);
        out.bytes(Bytes.utf8(name));
        out.i64(timeMillis);
        out.u32(payer + 1);
        out.bool(failed);
        out.bytes(content);
        failure.ifPresent(last -> {
            out.i64(last.round);
            out.bytes(last.text);
        });
        return out.toBytes();
    }

    public static ScheduledTimer decode(Bytes bytes) {
        WireReader in = new WireReader(bytes);
        return new ScheduledTimer(
                in.bytes("route", Limits.KEY_BYTES_MAX),
                in.bytes("name", Limits.KEY_BYTES_MAX).toUtf8(),
                in.i64("timeMillis"),
                in.u32("payer", Integer.MAX_VALUE) - 1,
                in.bool("failed"),
                in.bytes("content", Limits.VALUE_BYTES_MAX),
                in.remaining() == 0
                        ? Optional.empty()
                        : Optional.of(new Failure(in.i64("round"), in.bytes("text", Limits.VALUE_BYTES_MAX))));
    }

    boolean isAlarm() {
        return route.slice(Math.max(0, route.size() - TimerTable.ALARM_ROUTE.size()), route.size())
                .equals(TimerTable.ALARM_ROUTE);
    }

    /** Returns the client on whose behalf this timer runs. An alarm has no payer, but its payload ends with that client's ID. */
    int owner() {
        if (!isAlarm()) {
            return payer;
        }
        String text = content.toUtf8();
        return Math.min(Integer.parseInt(text.substring(text.lastIndexOf(' ') + 1)), Administrators.LAST_ID);
    }
}
