package io.pbft.cli.backup;

import io.pbft.cli.cluster.ReceiptProofFile;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.Answer;
import io.pbft.gateway.Payloads;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * An untrusted JSON response of a gateway. Its methods throw {@link IllegalArgumentException} if it is malformed.
 *
 * @param fields the top-level fields, as {@link Payloads#fields} returns them
 */
record SavedAnswer(Map<String, String> fields) {
    static final int BYTES_MAX = 16 << 20;

    /** These fields state nothing about the outcome. */
    private static final Set<String> UNSIGNED = Set.of("eras", "fromEra", "erasError");

    static boolean isAnswer(Bytes start) {
        return start.toUtf8().matches("(?s)\uFEFF?\\s*\\{.*");
    }

    /** Returns the last era of a page of transitions, or empty if this is a different response. */
    Optional<Long> pageEnd() {
        return Optional.ofNullable(fields.get("toEra")).map(Long::valueOf);
    }

    Bytes decode(String field) {
        return Bytes.wrap(
                Base64.getDecoder().decode(fields.getOrDefault(field, "").replace("\"", "")));
    }

    List<ProofResponse> history() {
        List<ProofResponse> pages = new ArrayList<>();
        try {
            if (fields.containsKey("eras")) {
                ReceiptProofFile.decode(new BufferedInputStream(
                                new ByteArrayInputStream(decode("eras").toByteArray())))
                        .forEach(pages::add);
            }
        } catch (IOException | UncheckedIOException | MalformedMessage e) {
            throw new IllegalArgumentException("its field eras is corrupt: " + e.getMessage(), e);
        }
        return pages;
    }

    /** Describes the first field that differs from the answer that a gateway derives from the signed bytes. */
    Optional<String> contradiction(Answer signed, String proofField) {
        Payloads.Style json = fields.containsKey("numbers") ? Payloads.Style.QUOTED_NUMBERS : Payloads.Style.JSON;
        Payloads.Style style = fields.containsKey("resultHex") ? Payloads.Style.HEX : json;
        Map<String, String> proven =
                Payloads.fields(Bytes.utf8(signed.toJson(style).toString()));
        return Stream.concat(fields.keySet().stream(), proven.keySet().stream())
                .filter(name -> !UNSIGNED.contains(name) && !name.equals(proofField))
                .filter(name -> !fields.getOrDefault(name, "").equals(proven.get(name)))
                .findFirst()
                .map(name -> "the answer's field " + name + " does not match the signed bytes");
    }
}
