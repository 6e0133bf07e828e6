package io.pbft.etcd.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.Kv.DeleteRangeResponse;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.ResponseOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Kv.TxnResponse;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchResponse;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Records what concurrent etcd clients observed, and checks it against a {@link Model} that has executed the agreed
 * log. Every response names its revision, so the check needs no search: a history is linearizable if each response is
 * correct for its revision, and if revisions respect the order of requests that do not overlap.
 */
final class History {
    private record Completed(TxnRequest request, long minRevision, long compacted, TxnResponse response) {}

    /** One logical watch, which may span several streams. */
    static final class Subscription {
        final WatchCreateRequest request;
        final List<WatchResponse> responses = new ArrayList<>();

        Subscription(WatchCreateRequest request) {
            this.request = request;
        }

        /** Returns the revision at which a client would resume. */
        long next() {
            return responses.isEmpty() ? request.startRevision() : after(responses.get(responses.size() - 1));
        }

        private static long after(WatchResponse response) {
            if (response.canceled()) {
                return response.compactRevision();
            }
            List<Event> events = response.events();
            return 1
                    + (events.isEmpty()
                            ? response.header().revision()
                            : events.get(events.size() - 1).kv().modRevision());
        }
    }

    private final List<Completed> completed = new ArrayList<>();
    final List<Subscription> subscriptions = new ArrayList<>();
    final List<EtcdError> errors = new ArrayList<>();

    /** The highest revision in any response so far. */
    long returned = 1;

    /** The highest revision whose compaction has been acknowledged. */
    long compacted = -1;

    Callback<TxnResponse> invoke(TxnRequest request) {
        long minRevision = returned;
        long minCompacted = compacted;
        return Callback.of(
                response -> {
                    completed.add(new Completed(request, minRevision, minCompacted, response));
                    returned = Math.max(returned, response.header().revision());
                },
                error -> errors.add(error.error()));
    }

    int completed() {
        return completed.size();
    }

    void checkLinearizable(Model model) {
        Set<Long> written = new HashSet<>();
        for (Completed call : completed) {
            long revision = call.response().header().revision();
            long before = writes(call.response()) ? revision - 1 : revision;
            assertThat(before)
                    .as("stale response to %s", call.request())
                    .isBetween(call.minRevision(), model.revision());
            assertThat(before == revision || written.add(revision))
                    .as("two writes at %s", revision)
                    .isTrue();
            TxnResponse expected = model.replay(call.request(), before, call.compacted());
            assertThat(new TxnResponse(
                            expected.header(),
                            call.response().succeeded(),
                            call.response().responses()))
                    .as("wrong response to %s", call.request())
                    .isEqualTo(expected);
        }
    }

    private static boolean writes(ResponseOp op) {
        return op instanceof PutResponse
                || (op instanceof DeleteRangeResponse delete && delete.deleted() > 0)
                || (op instanceof TxnResponse txn && txn.responses().stream().anyMatch(History::writes));
    }

    /** Checks that each response, including progress, has exactly the events since the previous response. */
    void checkWatches(Model model) {
        for (Subscription subscription : subscriptions) {
            long next = subscription.request.startRevision();
            long resumeAt = next;
            for (WatchResponse response : subscription.responses) {
                long oldestNeeded = resumeAt;
                resumeAt = Subscription.after(response);
                if (response.canceled()) {
                    assertThat(response.compactRevision())
                            .isGreaterThan(oldestNeeded)
                            .isIn(model.compactions);
                    next = Math.max(next, response.compactRevision());
                    continue;
                }
                long revision = response.header().revision();
                assertThat(comparable(response.events(), model))
                        .as("wrong events from %s to %s for %s", next, revision, subscription.request)
                        .isEqualTo(comparable(model.events(subscription.request, next, revision), model));
                next = Math.max(next, revision + 1);
            }
            assertThat(next).as("incomplete watch %s", subscription.request).isGreaterThan(model.revision());
        }
    }

    /** Removes the previous values at compacted revisions, which a watcher receives only if it is early enough. */
    private static List<Event> comparable(List<Event> events, Model model) {
        return events.stream()
                .map(event -> model.compactions.contains(event.kv().modRevision())
                        ? new Event(event.type(), event.kv(), null)
                        : event)
                .toList();
    }
}
