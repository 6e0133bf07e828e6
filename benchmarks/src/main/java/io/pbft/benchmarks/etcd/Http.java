package io.pbft.benchmarks.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;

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
            HttpURLConnection connection = connect(url);
            int status = connection.getResponseCode();
            connection.disconnect();
            return status == HttpURLConnection.HTTP_OK;
        } catch (IOException notListening) {
            return false;
        }
    }

    /** Sends a request and waits for the headers of the response. */
    static HttpURLConnection startPost(String url, Object body) throws IOException {
        byte[] bytes = body.toString().getBytes(StandardCharsets.UTF_8);
        HttpURLConnection connection = connect(url);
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
        boolean failed = connection.getResponseCode() >= HttpURLConnection.HTTP_BAD_REQUEST;
        try (InputStream in = failed ? connection.getErrorStream() : connection.getInputStream()) {
            return JSON.readTree(in);
        }
    }
}
