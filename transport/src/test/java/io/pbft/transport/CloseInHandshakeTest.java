package io.pbft.transport;

import static io.pbft.transport.TransportFixture.C0;
import static io.pbft.transport.TransportFixture.R0;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/** Closing a transport during a handshake must not leave pending tasks that fail and log warnings. */
class CloseInHandshakeTest {
    private static final int TIMES = 60;
    private static final long STEP_NANOS = 400_000;

    @Test
    void closeDuringHandshakeLogsNoWarnings() throws Exception {
        Logger netty = (Logger) LoggerFactory.getLogger("io.netty");
        ListAppender<ILoggingEvent> said = new ListAppender<>();
        said.start();
        netty.addAppender(said);
        try (TransportFixture net = new TransportFixture()) {
            net.start(R0, new RecordingHandler());
            net.keys.put(
                    R0,
                    TransportFixture.publicKey(Digest.of(Bytes.utf8("another")).toBytes()));
            for (int i = 0; i < TIMES; i++) {
                Transport client = net.start(C0, new RecordingHandler());
                LockSupport.parkNanos(i * STEP_NANOS);
                client.close();
            }
        } finally {
            netty.detachAppender(said);
        }
        assertThat(said.list.stream().filter(event -> event.getLevel().isGreaterOrEqual(Level.WARN)))
                .isEmpty();
    }
}
