package io.pbft.audit.ledger;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.replica.ledger.location.HttpCredential;
import java.net.URI;
import java.net.URLEncoder;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** Signs requests for an S3 bucket with AWS Signature Version 4. The session token is empty for a permanent key. */
record S3Credential(String region, String keyId, String secretKey, String sessionToken) implements HttpCredential {
    @Override
    public List<String> secrets() {
        return List.of(secretKey, sessionToken);
    }

    /** Encodes the path in the form that S3 signs. It drops the query, because only an observer's routes have one. */
    @Override
    public URI address(URI file) {
        String path = URLEncoder.encode(file.getPath(), UTF_8)
                .replace("%2F", "/")
                .replace("%7E", "~")
                .replace("+", "%20")
                .replace("*", "%2A");
        return URI.create(file.getScheme() + "://" + file.getRawAuthority() + path);
    }

    @Override
    public Map<String, String> headers(URI address, String range, Instant now) {
        String time = now.truncatedTo(ChronoUnit.SECONDS).toString().replaceAll("[-:]", "");
        String scope = time.substring(0, 8) + "/" + region + "/s3/aws4_request";
        // The HTTP client omits the default port from the header Host.
        boolean omitsPort = address.getPort() < 0
                || address.getPort() == (address.getScheme().equals("https") ? 443 : 80);
        String host = address.getHost() + (omitsPort ? "" : ":" + address.getPort());
        Map<String, String> headers = new TreeMap<>(
                Map.of("host", host, "range", range, "x-amz-content-sha256", sha256(""), "x-amz-date", time));
        if (!sessionToken.isEmpty()) {
            headers.put("x-amz-security-token", sessionToken);
        }
        String names = String.join(";", headers.keySet());
        StringBuilder request = new StringBuilder("GET\n" + address.getRawPath() + "\n\n");
        headers.forEach((name, value) -> request.append(name + ":" + value + "\n"));
        String digest = sha256(request + "\n" + names + "\n" + sha256(""));

        byte[] key = ("AWS4" + secretKey).getBytes(UTF_8);
        for (String part : scope.split("/", -1)) {
            key = hmac(key, part);
        }
        byte[] signature = hmac(key, String.join("\n", "AWS4-HMAC-SHA256", time, scope, digest));
        headers.keySet().removeAll(List.of("host", "range"));
        headers.put(
                "Authorization",
                "AWS4-HMAC-SHA256 Credential=" + keyId + "/" + scope + ", SignedHeaders=" + names + ", Signature="
                        + Bytes.wrap(signature).toHex());
        return headers;
    }

    private static String sha256(String text) {
        return Digest.of(Bytes.utf8(text)).toHex();
    }

    private static byte[] hmac(byte[] key, String text) {
        try {
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(key, "HmacSHA256"));
            return mac.doFinal(text.getBytes(UTF_8));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("every JDK has HmacSHA256", e);
        }
    }
}
