package io.pbft.crypto;

import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/**
 * Signs with an Ed25519 key in an ssh-agent, so that this process never has the private key. It verifies every signature
 * that the agent returns.
 *
 * <p>Failures are {@link UncheckedIOException}s with a message for the user. Each request uses a new connection, so a signer
 * is thread-safe and need not be closed.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class SshAgentSigner implements Signer {
    /** Leaves time to confirm a signature or enter a PIN. */
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final int REPLY_BYTES_MAX = 256 << 10;

    private static final byte FAILURE = 5;
    private static final byte REQUEST_IDENTITIES = 11;
    private static final byte IDENTITIES_ANSWER = 12;
    private static final byte SIGN_REQUEST = 13;
    private static final byte SIGN_RESPONSE = 14;

    /** The reply type, the length of the signature blob, the algorithm and the length of the signature. */
    private static final Bytes SIGNATURE_PREFIX =
            Bytes.wrap(new byte[] {SIGN_RESPONSE}).concat(Bytes.utf8("\0\0\0\123\0\0\0\013ssh-ed25519\0\0\0\100"));

    private final Path socket;
    private final PublicKey key;
    private final Duration timeout;

    SshAgentSigner(Path socket, PublicKey key, Duration timeout) {
        this.socket = socket;
        this.key = key;
        this.timeout = timeout;
    }

    /** Returns a signer for the key, after checking that the agent at this Unix domain socket offers it. */
    public static Signer connect(Path socket, PublicKey key) {
        if (!keys(socket).contains(key)) {
            throw failure(
                    socket,
                    "it does not offer the Ed25519 key " + key
                            + ". Add the key with ssh-add, or unlock the agent with ssh-add -X");
        }
        return new SshAgentSigner(socket, key, TIMEOUT);
    }

    /** Returns the agent's distinct Ed25519 keys. Keys of other types are omitted, and a locked agent offers no keys. */
    public static List<PublicKey> keys(Path socket) {
        ByteBuffer reply =
                call(socket, new byte[] {REQUEST_IDENTITIES}, TIMEOUT).asReadOnlyBuffer();
        if (reply.get() != IDENTITIES_ANSWER) {
            throw failure(socket, "it refused to list its keys. Check that the socket belongs to an ssh-agent");
        }
        List<PublicKey> keys = new ArrayList<>();
        try {
            for (int left = reply.getInt(); left > 0; left--) {
                PublicKeyFormats.keyAfter(PublicKeyFormats.SSH_PREFIX, readString(reply))
                        .ifPresent(keys::add);
                readString(reply); // The comment.
            }
        } catch (BufferUnderflowException | IllegalArgumentException e) {
            throw failure(socket, "its list of keys is malformed");
        }
        return keys.stream().distinct().toList();
    }

    @Override
    public PublicKey publicKey() {
        return key;
    }

    @Override
    public Signature sign(byte[] payload) {
        byte[] keyBlob = PublicKeyFormats.SSH_PREFIX.concat(key.encoded()).toByteArray();
        ByteBuffer request = ByteBuffer.allocate(1 + 3 * Integer.BYTES + keyBlob.length + payload.length);
        request.put(SIGN_REQUEST).putInt(keyBlob.length).put(keyBlob);
        request.putInt(payload.length).put(payload).putInt(0); // No flags.
        Bytes reply = call(socket, request.array(), timeout);
        if (reply.get(0) == FAILURE) {
            throw failure(
                    socket,
                    "it refused to sign with the key " + key
                            + ". Check that the agent is unlocked and still has the key, and confirm its prompt");
        }
        if (reply.startsWith(SIGNATURE_PREFIX) && reply.size() == SIGNATURE_PREFIX.size() + Signature.SIZE) {
            Signature signature = Signature.copyOf(reply, SIGNATURE_PREFIX.size());
            if (new Ed25519().verify(key, payload, signature)) {
                return signature;
            }
        }
        throw failure(socket, "its reply is not a valid Ed25519 signature of the key " + key);
    }

    private static Bytes readString(ByteBuffer in) {
        int length = in.getInt();
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] content = new byte[length];
        in.get(content);
        return Bytes.wrap(content);
    }

    /** Sends a message and returns the reply, which is never empty. */
    private static Bytes call(Path socket, byte[] request, Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
                Selector selector = Selector.open()) {
            SelectionKey ready = channel.configureBlocking(false).register(selector, 0);
            channel.connect(UnixDomainSocketAddress.of(socket));
            while (!channel.finishConnect()) {
                await(ready, SelectionKey.OP_CONNECT, deadline);
            }
            ByteBuffer out = ByteBuffer.allocate(Integer.BYTES + request.length);
            out.putInt(request.length).put(request).flip();
            while (out.hasRemaining()) {
                await(ready, SelectionKey.OP_WRITE, deadline);
                channel.write(out);
            }
            int length = read(channel, ready, Integer.BYTES, deadline).getInt(0);
            if (length < 1 || length > REPLY_BYTES_MAX) {
                throw new IOException("the reply has an invalid length");
            }
            return read(channel, ready, length, deadline);
        } catch (IOException e) {
            throw new UncheckedIOException(
                    message(socket, e.getMessage() + ". Check that an ssh-agent is running on this socket"), e);
        }
    }

    private static Bytes read(SocketChannel channel, SelectionKey ready, int length, long deadline) throws IOException {
        ByteBuffer in = ByteBuffer.allocate(length);
        while (in.hasRemaining()) {
            await(ready, SelectionKey.OP_READ, deadline);
            if (channel.read(in) < 0) {
                throw new EOFException("it closed the connection");
            }
        }
        return Bytes.wrap(in.array());
    }

    private static void await(SelectionKey ready, int operation, long deadline) throws IOException {
        long millis = (deadline - System.nanoTime()) / 1_000_000;
        if (millis <= 0 || Thread.currentThread().isInterrupted()) {
            throw new IOException(millis <= 0 ? "it did not reply in time" : "the wait was interrupted");
        }
        ready.interestOps(operation).selector().select(selected -> {}, millis);
    }

    private static UncheckedIOException failure(Path socket, String reason) {
        return new UncheckedIOException(message(socket, reason), new IOException(reason));
    }

    private static String message(Path socket, String reason) {
        return "cannot use the ssh-agent at " + socket + ": " + reason;
    }
}
