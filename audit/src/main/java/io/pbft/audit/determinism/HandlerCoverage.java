package io.pbft.audit.determinism;

import io.pbft.audit.determinism.Observation.Kind;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.replica.limits.LimitExceededException;
import io.pbft.replica.service.TypedService;
import java.util.ArrayList;
import java.util.List;

/** Counts the results of one handler in one version of a typed service. */
final class HandlerCoverage {
    /** The replicated text of an exception for which the service has given no reason, and that of an error. */
    private static final String CRASH = "javax?(\\.[\\w$]+)+|the service's code threw an Error.*";

    private static final String TAG_START = "{\"type\":\"";

    private final String label;
    private final String name;
    private final boolean isTimer;
    private final String tag;
    private int calls;
    private int successes;
    private int crashes;
    private String example = "";

    private HandlerCoverage(Class<?> type, boolean isTimer, int version) {
        String kind = isTimer ? "timer" : Command.class.isAssignableFrom(type) ? "command" : "query";
        this.label = kind + " " + type.getSimpleName();
        this.name = "the handler of the " + label + " in version " + version;
        this.isTimer = isTimer;
        this.tag = TAG_START + type.getSimpleName() + '"';
    }

    static List<HandlerCoverage> of(TypedService service, int version) {
        List<HandlerCoverage> all = new ArrayList<>();
        service.operationTypes().forEach(type -> all.add(new HandlerCoverage(type, false, version)));
        service.timerTypes().forEach(type -> all.add(new HandlerCoverage(type, true, version)));
        return all;
    }

    /** Counts the result of a call, unless the call belongs to a different handler. */
    void count(Bytes payload, boolean fromTimer, Observation result) {
        // The envelope of a layer may precede the record.
        String call = payload.toUtf8();
        if (fromTimer != isTimer || !call.startsWith(tag, call.indexOf(TAG_START))) {
            return;
        }
        calls++;
        if (result.kind() == Kind.RETURNED) {
            successes++;
        } else {
            String text = result.value().toUtf8();
            example = crashes == 0 ? text + result.key().toUtf8() : example;
            crashes += text.matches(CRASH) || LimitExceededException.isText(result.value()) ? 1 : 0;
        }
    }

    HandlerCount total() {
        return new HandlerCount(label, calls, crashes);
    }

    /** Rejections are no fault, because the samples may not suit the data. */
    void report(List<String> faults, List<String> warnings) {
        String crashed = " crashed in " + crashes + " of " + calls + " calls, first with " + example;
        if (calls == 0) {
            warnings.add(name + " never ran, so it is unchecked. Add a sample that reaches it");
        } else if (crashes > 0) {
            (successes == 0 ? faults : warnings).add(name + (successes == 0 ? " never succeeded, and" : "") + crashed);
        } else if (successes == 0) {
            warnings.add(name + " never succeeded. Add a sample that it accepts. Its last rejection was " + example);
        }
    }
}
