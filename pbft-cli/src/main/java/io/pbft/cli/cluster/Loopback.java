package io.pbft.cli.cluster;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.time.Duration;

/** Asks a replica of this machine at its loopback endpoint. Stateless and thread-safe. */
public final class Loopback {
    private static final int ANSWER_BYTES_MAX = 16 << 20;
    private static final ObjectMapper JSON = new ObjectMapper()
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .enable(DeserializationFeature.READ_UNKNOWN_ENUM_VALUES_AS_NULL);

    private Loopback() {}

    /**
     * @param path such as {@code /status}
     * @param answer what its document is read as
     * @throws IOException when it does not answer in time, or not so
     */
    public static <T> T get(int port, String path, Duration patience, Class<T> answer) throws IOException {
        HttpURLConnection connection = open(port, path, patience);
        try (InputStream in = connection.getInputStream()) {
            return JSON.readValue(in.readNBytes(ANSWER_BYTES_MAX), answer);
        } finally {
            connection.disconnect();
        }
    }

    /** Whether it answers with 200: {@code /health/ready} and its like. */
    public static boolean isWell(int port, String path, Duration patience) throws IOException {
        HttpURLConnection connection = open(port, path, patience);
        try {
            return connection.getResponseCode() == HttpURLConnection.HTTP_OK;
        } finally {
            connection.disconnect();
        }
    }

    private static HttpURLConnection open(int port, String path, Duration patience) throws IOException {
        HttpURLConnection connection = (HttpURLConnection)
                URI.create("http://127.0.0.1:" + port + path).toURL().openConnection(Proxy.NO_PROXY);
        connection.setConnectTimeout((int) patience.toMillis());
        connection.setReadTimeout((int) patience.toMillis());
        return connection;
    }
}
