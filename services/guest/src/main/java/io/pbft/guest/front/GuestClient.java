package io.pbft.guest.front;

import io.pbft.client.PbftClient;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.image.RootFileSystem;
import io.pbft.guest.wire.FieldCodec;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.GuestStatus;
import io.pbft.guest.wire.LaunchSpec;
import io.pbft.guest.wire.StepResult;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.wire.WireReader;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Manages the guests of a cluster. The methods block, and throw the exceptions of {@link PbftClient#call}. This class is
 * thread-safe.
 */
public final class GuestClient {
    static final Bytes PREFIX = Service.prefix(GuestRequest.SERVICE);

    private static final int UPLOADS_IN_FLIGHT_MAX = 16;
    private static final int LAUNCH_ATTEMPTS_MAX = 2_000;
    private static final long IDLE_POLL_MILLIS = 50;

    private final PbftClient client;

    /** Reports that the rate limit on snapshots has prevented a start or restart. */
    public static final class ThrottledException extends RuntimeException {
        private static final long serialVersionUID = 1;

        private ThrottledException() {
            super("Cannot start the guest, because running guests are changing too much memory."
                    + " Reduce their load and retry");
        }
    }

    /** The caller remains responsible for closing {@code client}. */
    public GuestClient(PbftClient client) {
        this.client = client;
    }

    /** Uploads an image unless this client has already done so, and returns its name for a {@link LaunchSpec}. */
    public Digest upload(RootFileSystem files) {
        List<Bytes> chunks = files.pack();
        Digest image = Digest.of(FieldCodec.encode(out -> chunks.forEach(chunk -> out.digest(Digest.of(chunk)))));
        if (callForBoolean(new GuestRequest.AnnounceImage(image, chunks.size()))) {
            return image;
        }
        collectGarbage();
        Deque<CompletableFuture<Reply>> outstanding = new ArrayDeque<>();
        for (int i = 0; i < chunks.size(); i++) {
            if (outstanding.size() == UPLOADS_IN_FLIGHT_MAX) {
                PbftClient.await(outstanding.remove());
            }
            outstanding.add(
                    client.submit(PREFIX.concat(new GuestRequest.UploadChunk(image, i, chunks.get(i)).encode())));
        }
        outstanding.forEach(PbftClient::await);
        return image;
    }

    /** Creates a guest. It runs only while a {@link Forwarder} or {@link #awaitListening} sends steps. */
    public void start(String name, LaunchSpec launch) {
        launch(new GuestRequest.Start(name, launch));
    }

    /** Runs a guest until it listens on a port and is idle, its process has ended, or the time is up. */
    public GuestStatus awaitListening(String name, Duration timeout) throws InterruptedException {
        return runUntil(
                name,
                timeout,
                status -> !status.ports().isEmpty() || !status.lastExit().isEmpty());
    }

    /** Sends SIGTERM, runs the guest until its process has ended, and returns whether it did so in time. */
    public boolean stop(String name, Duration timeout) throws InterruptedException {
        call(new GuestRequest.Stop(name));
        Predicate<GuestStatus> stopped = status -> status.phase() == GuestStatus.Phase.STOPPED;
        return stopped.test(runUntil(name, timeout, stopped));
    }

    private GuestStatus runUntil(String name, Duration timeout, Predicate<GuestStatus> done)
            throws InterruptedException {
        long start = System.nanoTime();
        while (true) {
            boolean busy = StepResult.decode(call(GuestRequest.Step.idle(name))).hasMoreWork();
            boolean late = System.nanoTime() - start > timeout.toNanos();
            if (!busy || late) {
                GuestStatus status = status(name);
                if (late || done.test(status)) {
                    return status;
                }
                Thread.sleep(IDLE_POLL_MILLIS);
            }
        }
    }

    /** Replaces a guest's process immediately. Its memory is lost, and its writable files are retained. */
    public void restart(String name, LaunchSpec changes) {
        launch(new GuestRequest.Restart(name, changes));
        collectGarbage();
    }

    /** Deletes a guest with its memory and files. */
    public void remove(String name) {
        call(new GuestRequest.Remove(name));
        collectGarbage();
    }

    /** The rate limit counts batches, so each attempt shortens the wait. */
    private void launch(GuestRequest request) {
        for (int attempt = 1; !callForBoolean(request); attempt++) {
            if (attempt == LAUNCH_ATTEMPTS_MAX) {
                throw new ThrottledException();
            }
        }
    }

    private void collectGarbage() {
        for (boolean more = true; more; ) {
            more = callForBoolean(new GuestRequest.CollectGarbage());
        }
    }

    public List<String> guestNames() {
        return FieldCodec.decode(call(new GuestRequest.ListGuests()), in -> FieldCodec.readStrings(in, "names"));
    }

    public GuestStatus status(String name) {
        return GuestStatus.decode(call(new GuestRequest.Status(name)));
    }

    /** Returns the last 64 KiB of a guest's standard output and standard error. */
    public Bytes readLog(String name) {
        return call(new GuestRequest.ReadLog(name));
    }

    /**
     * Copies a file of a guest, or returns false if the path is not a regular file. A large file is read in parts, between
     * which the guest may change it.
     */
    public boolean readFile(String name, String path, Consumer<Bytes> parts) {
        for (long position = 0; ; position += GuestLimits.STEP_BYTES_MAX) {
            WireReader in = WireReader.ofViews(call(new GuestRequest.ReadFile(name, path, position)));
            if (!in.bool("found")) {
                return false;
            }
            Bytes part = in.bytes("content", GuestLimits.STEP_BYTES_MAX);
            parts.accept(part);
            if (part.size() < GuestLimits.STEP_BYTES_MAX) {
                return true;
            }
        }
    }

    private boolean callForBoolean(GuestRequest request) {
        return FieldCodec.decode(call(request), in -> in.bool("result"));
    }

    private Bytes call(GuestRequest request) {
        return client.call(PREFIX.concat(request.encode())).result();
    }
}
