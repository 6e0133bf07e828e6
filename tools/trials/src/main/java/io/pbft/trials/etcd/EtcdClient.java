package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.util.stream.Stream;

/** A way to call an etcd server. Methods, requests and responses have the form of the JSON gateway. */
interface EtcdClient {
    /** Returns the response, or an object with the code and message of an error. */
    JsonNode call(String method, JsonNode request) throws IOException;

    /** Returns the responses of a new watch stream as soon as the first one has arrived. */
    Stream<JsonNode> watch(JsonNode request) throws IOException;

    /** Uses the JSON gateway. */
    record JsonGateway(String url) implements EtcdClient {
        @Override
        public JsonNode call(String method, JsonNode request) throws IOException {
            return Http.post(url + "/v3/" + method, request);
        }

        @Override
        public Stream<JsonNode> watch(JsonNode request) throws IOException {
            HttpURLConnection connection = Http.startPost(url + "/v3/watch", request);
            return new BufferedReader(new InputStreamReader(connection.getInputStream(), StandardCharsets.UTF_8))
                    .lines()
                    .map(line -> Http.parse(line).required("result"))
                    .onClose(connection::disconnect);
        }
    }
}
