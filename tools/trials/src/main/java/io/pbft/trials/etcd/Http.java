package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/** A blocking client for JSON over HTTP. */
final class Http {
    static final ObjectMapper JSON = new ObjectMapper();

    private static final int TIMEOUT_MILLIS = 20_000;

    private Http() {}

    /** Returns the response body, also if the status is an error. */
    static JsonNode post(String url, Object body) throws IOException {
        return read(startPost(url, body));
    }

    static JsonNode parse(String text) {
        try {
            return JSON.readTree(text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static JsonNode get(String url) throws IOException {
        return read(connect(url));
    }

    /** Returns whether a server listens at the URL and responds with the status 200. */
    static boolean isOk(String url) {
        try {
            return status(url) == HttpURLConnection.HTTP_OK;
        } catch (IOException notListening) {
            return false;
        }
    }

    static int status(String url) throws IOException {
        HttpURLConnection connection = connect(url);
        int status = connection.getResponseCode();
        connection.disconnect();
        return status;
    }

    /** Sends a request and waits for the headers of the response. */
    static HttpURLConnection startPost(String url, Object body) throws IOException {
        return startPost(url, body, Map.of());
    }

    static HttpURLConnection startPost(String url, Object body, Map<String, String> headers) throws IOException {
        byte[] bytes = body.toString().getBytes(StandardCharsets.UTF_8);
        HttpURLConnection connection = connect(url);
        headers.forEach(connection::setRequestProperty);
        connection.setDoOutput(true);
        connection.getOutputStream().write(bytes);
        connection.getResponseCode();
        return connection;
    }

    private static HttpURLConnection connect(String url) throws IOException {
        HttpURLConnection connection =
                (HttpURLConnection) URI.create(url).toURL().openConnection(Proxy.NO_PROXY);
        connection.setConnectTimeout(TIMEOUT_MILLIS);
        connection.setReadTimeout(TIMEOUT_MILLIS);
        return connection;
    }

    private static JsonNode read(HttpURLConnection connection) throws IOException {
        try (InputStream in = body(connection)) {
            return JSON.readTree(in);
        }
    }

    /** Returns the response body, also if the status is an error. */
    static InputStream body(HttpURLConnection connection) throws IOException {
        boolean failed = connection.getResponseCode() >= HttpURLConnection.HTTP_BAD_REQUEST;
        return failed ? connection.getErrorStream() : connection.getInputStream();
    }
}
