package io.pbft.gateway;

import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.OwnRights;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Rejection;
import io.pbft.support.CliException;
import java.util.List;

/**
 * Decides which queries a public gateway serves, and which answers a cache may store.
 *
 * @param operations the client's operations at the start. The replicas enforce its current permissions as well, so a later
 *     change can withdraw an operation, but cannot publish one by accident
 */
record PublicQueries(List<String> operations) {
    /** A cache adds this time to the age of an answer, which verifiers usually limit to a minute or more. */
    static final String CACHE_CONTROL = "public, max-age=10";

    /** All callers share the client's part of each replica's time, so a longer queue would only let queries time out. */
    static final int WAITING_MAX = 256;

    private record Typed(String type) {}

    /** A typed service uses the same parser, so the two cannot disagree about a repeated or escaped field. */
    private static final Format<Typed> TYPED = Format.tolerantExactJson(Typed.class);

    /** Reads the client's permissions with a certified read, which also shows that a quorum supports such reads. */
    static PublicQueries load(PbftClient client, int clientId) {
        Rights rights = OwnRights.decode(
                client.query(OwnRights.QUERY, ReadMode.CERTIFIED).result());
        if (!rights.readOnly() || rights.operations().isEmpty()) {
            throw CliException.usage("cannot start a public gateway, because client " + clientId
                    + (rights.readOnly() ? " may call every query" : " may write")
                    + ". Use a client that was added with --read-only and an --operation for each public query");
        }
        return new PublicQueries(rights.operations());
    }

    /** @throws RequestException unless the payload is exactly one of the public operations */
    void require(String service, Bytes payload) {
        String name;
        try {
            name = service + "/" + TYPED.decode(payload).type();
        } catch (IllegalArgumentException e) {
            throw new RequestException(403, "a public query must be a JSON object with one field \"type\"");
        }
        if (!operations.contains(name)) {
            throw new RequestException(403, "this gateway serves only the queries " + String.join(", ", operations));
        }
    }

    /**
     * Returns whether a certified answer is a result or a lasting rejection by the service. The URL names the verifier's era,
     * so a certificate of an earlier era must not be stored for verifiers that reach that era later.
     */
    static boolean isCacheable(Answer answer, long fromEra) {
        boolean isLasting = answer.kind() == Answer.Kind.EXECUTED
                || (!answer.isRetryable()
                        && answer.code()
                                .filter(code -> !code.equals(Rejection.NOT_PERMITTED))
                                .isPresent());
        return isLasting
                && answer.certificate()
                        .filter(signed -> signed.era() >= fromEra)
                        .isPresent();
    }
}
