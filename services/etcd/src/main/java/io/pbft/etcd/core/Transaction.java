package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.DeleteRangeResponse;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.ResponseOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.api.Kv.TxnResponse;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.Result;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.Supplier;

/**
 * One transaction from its submission to its response. The cluster executes it once and returns the first page of each
 * range. The remaining pages are then read from the views that the operations saw. Not thread-safe.
 */
final class Transaction {
    /** How often a read starts again because a compaction removed its view. A write never starts again. */
    private static final int READ_ATTEMPTS = 3;

    /** The parts of the front end that all transactions share. */
    record Context(CallDispatcher dispatcher, ResponseHeaders headers, RangeCountCache counts, ResponseMemory memory) {}

    private final Context context;
    private final Call.Txn call;
    private final Callback<TxnResponse> callback;
    private final int attempt;
    private final ResponseMemory.Reservation reservation;
    private final LargeValues largeValues = new LargeValues();
    private final ArrayDeque<RangeReader> pendingReaders = new ArrayDeque<>(1);
    private long baseRevision;
    private int changeCount;

    private Transaction(Context context, Call.Txn call, Callback<TxnResponse> callback, int attempt) {
        this.context = context;
        this.call = call;
        this.callback = callback;
        this.attempt = attempt;
        this.reservation = context.memory().newReservation();
    }

    /**
     * Validates and runs a transaction. The response of a plain request's only operation gets the complete header, so
     * that the caller can return it by itself.
     */
    static void run(Context context, Call.Txn call, Callback<TxnResponse> callback) {
        long bytes;
        try {
            bytes = Validation.check(call.request());
        } catch (EtcdException e) {
            callback.fail(e);
            return;
        }
        context.dispatcher()
                .admitTransaction(bytes, callback, admitted -> new Transaction(context, call, admitted, 1).submit());
    }

    private void submit() {
        context.dispatcher().call(call, callback.forStep(result -> onExecuted((Result.TxnResult) result)));
    }

    private void onExecuted(Result.TxnResult result) {
        baseRevision = result.baseRevision();
        Supplier<TxnResponse> response;
        try {
            response = planTxnResponse(call.request(), result.opResults().iterator(), true);
        } catch (EtcdException e) {
            fail(e);
            return;
        }
        context.headers().observeRevision(revision());
        readPages(response);
    }

    /** Returns the store's revision after the operations that have been visited so far. */
    private long revision() {
        return changeCount > 0 ? baseRevision + 1 : baseRevision;
    }

    /** Consumes the steps of a transaction. The returned supplier may be called once all pages have been read. */
    private Supplier<TxnResponse> planTxnResponse(TxnRequest txn, Iterator<Result.OpResult> steps, boolean outermost) {
        boolean succeeded = steps.next().changeCountOrSuccess() == 1;
        List<Supplier<? extends ResponseOp>> ops = new ArrayList<>();
        for (RequestOp op : succeeded ? txn.success() : txn.failure()) {
            ops.add(
                    switch (op) {
                        case TxnRequest nested -> planTxnResponse(nested, steps, false);
                        case RangeRequest range -> planRangeResponse(range, steps.next());
                        case PutRequest put -> planPutResponse(put, steps.next());
                        case DeleteRangeRequest delete -> planDeleteResponse(delete, steps.next());
                    });
        }
        return () -> {
            List<ResponseOp> responses = new ArrayList<>(ops.size());
            ops.forEach(op -> responses.add(op.get()));
            // etcd leaves the header of a nested transaction empty.
            ResponseHeader header = outermost ? context.headers().forRevision(revision()) : ResponseHeader.of(0);
            return new TxnResponse(header, succeeded, responses);
        };
    }

    /** Counts the changes of an operation, and returns the view that the operation saw. */
    private long visit(Result.OpResult step) {
        long view = HistoryPosition.of(baseRevision + 1, changeCount);
        changeCount += step.changeCountOrSuccess();
        return view;
    }

    private ResponseHeader opHeader() {
        return call.implicit() ? context.headers().forRevision(revision()) : ResponseHeader.of(revision());
    }

    private Supplier<ResponseOp> planRangeResponse(RangeRequest range, Result.OpResult step) {
        long view = visit(step);
        ResponseHeader header = opHeader();
        RangeReader reader = addRangeReader(
                range, range.revision() > 0 ? HistoryPosition.afterRevision(range.revision()) : view, step);
        return () -> reader.response(header);
    }

    private Supplier<ResponseOp> planPutResponse(PutRequest put, Result.OpResult step) {
        long view = visit(step);
        ResponseHeader header = opHeader();
        Supplier<List<KeyValue>> previous = planPreviousValues(put.prevKv(), put.key(), Bytes.EMPTY, view, step);
        return () -> {
            List<KeyValue> kvs = previous.get();
            return new PutResponse(header, kvs.isEmpty() ? null : kvs.get(0));
        };
    }

    private Supplier<ResponseOp> planDeleteResponse(DeleteRangeRequest delete, Result.OpResult step) {
        long view = visit(step);
        ResponseHeader header = opHeader();
        Supplier<List<KeyValue>> previous =
                planPreviousValues(delete.prevKv(), delete.key(), delete.rangeEnd(), view, step);
        return () -> new DeleteRangeResponse(header, step.changeCountOrSuccess(), previous.get());
    }

    private Supplier<List<KeyValue>> planPreviousValues(
            boolean wanted, Bytes key, Bytes end, long view, Result.OpResult step) {
        if (!wanted) {
            return List::of;
        }
        RangeReader reader = addRangeReader(RangeRequest.of(key, end, 0, 0), view, step);
        return () -> reader.response(ResponseHeader.of(0)).kvs();
    }

    private RangeReader addRangeReader(RangeRequest range, long view, Result.OpResult step) {
        RangeReader reader = new RangeReader(range, view, context.counts(), reservation, largeValues);
        if (step.page() != null) {
            reader.accept(step.page());
        }
        pendingReaders.add(reader);
        return reader;
    }

    /** Requests the next missing page or value, or responds if there is none. */
    private void readPages(Supplier<TxnResponse> response) {
        Call next = largeValues.nextReadCall();
        while (next == null && !pendingReaders.isEmpty()) {
            next = pendingReaders.element().nextPageCall();
            if (next == null) {
                pendingReaders.remove();
                next = largeValues.nextReadCall();
            }
        }
        if (next == null) {
            reservation.release();
            callback.succeed(response.get());
        } else {
            context.dispatcher().readHistory(next, Callback.of(page -> onResult(page, response), this::fail));
        }
    }

    private void onResult(Result result, Supplier<TxnResponse> response) {
        if (result instanceof Result.Compacted && call.isReadOnly() && attempt < READ_ATTEMPTS) {
            reservation.release();
            new Transaction(context, call, callback, attempt + 1).submit();
            return;
        }
        try {
            if (result instanceof Result.Page page) {
                pendingReaders.element().accept(page);
            } else if (result instanceof Result.ValuePart part) {
                largeValues.accept(part);
            } else {
                throw new EtcdException(call.isReadOnly() ? EtcdError.COMPACTED : EtcdError.RESPONSE_COMPACTED);
            }
        } catch (EtcdException e) {
            fail(e);
            return;
        }
        readPages(response);
    }

    /** Fails after the execution. An error that invites a retry would hide that a write has taken effect. */
    private void fail(EtcdException error) {
        reservation.release();
        boolean tooLarge =
                error.error() == EtcdError.TOO_MANY_REQUESTS || error.error() == EtcdError.RESPONSE_TOO_LARGE;
        callback.fail(tooLarge && !call.isReadOnly() ? new EtcdException(EtcdError.RESPONSE_DROPPED) : error);
    }
}
