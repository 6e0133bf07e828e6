package io.pbft.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.governance.Grant;
import io.pbft.protocol.governance.GrantStatus;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RightsTest {
    private static final Rights PREFIXED = new Rights(true, List.of(Bytes.utf8("a")));
    private static final Rights LIMITED = PREFIXED.withOperations(List.of("certs/Get", "certs/List"));

    private record Released(boolean readOnly, List<Bytes> prefixes) {}

    private static Grant grant(Rights rights) {
        return new Grant("acme", List.of("certs"), rights, 1, 1, 1);
    }

    @Test
    void limitSurvivesItsEncodingsAndACopy() {
        Registration client = new Registration(0, new PublicKey(Digest.ZERO.toBytes()), "", LIMITED, true, 1, "acme");
        WireWriter out = new WireWriter();
        client.put(out);
        GrantStatus status = new GrantStatus(grant(LIMITED), List.of(), 0, Optional.empty());

        assertThat(Registration.read(new WireReader(out.toBytes()))).isEqualTo(client);
        assertThat(GrantStatus.read(new WireReader(status.encode()))).isEqualTo(status);
        assertThat(new Rights(true, LIMITED.prefixes())).isEqualTo(LIMITED).isNotEqualTo(PREFIXED);
    }

    @Test
    void servicesSeeTheJsonTextAndHashCodeOfRelease090() {
        Released released = new Released(true, PREFIXED.prefixes());

        assertThat(Format.exactJson(Rights.class).encode(PREFIXED))
                .isEqualTo(Format.exactJson(Released.class).encode(released));
        assertThat(PREFIXED)
                .hasSameHashCodeAs(released)
                .hasToString(released.toString().replace("Released", "Rights"));
    }

    @Test
    void grantCoversOnlyASubsetOfItsOperations() {
        assertThat(grant(LIMITED).covers(PREFIXED.withOperations(List.of("certs/List"))))
                .isTrue();
        assertThat(grant(PREFIXED).covers(LIMITED)).isTrue();
        assertThat(grant(LIMITED).covers(PREFIXED)).isFalse();
        assertThat(grant(LIMITED).covers(PREFIXED.withOperations(List.of("certs/Get", "certs/Put"))))
                .isFalse();
    }

    /** A restore drops the grant, and then only the client's operations limit its services. */
    @Test
    void grantCoversNoOperationOfADifferentService() {
        assertThat(grant(PREFIXED).covers(PREFIXED.withOperations(List.of("certs/Get", "bank/Get"))))
                .isFalse();
    }

    @Test
    void everyCharacterOfAnIdentifierAndTheLongestNameSurviveTheEncoding() {
        int[] characters = IntStream.rangeClosed(0, Character.MAX_CODE_POINT)
                .filter(c -> Character.isJavaIdentifierPart(c) && !Character.isIdentifierIgnorable(c))
                .toArray();
        Stream<String> names = IntStream.iterate(0, i -> i < characters.length, i -> i + 60)
                .mapToObj(i -> "certs/" + new String(characters, i, Math.min(60, characters.length - i)));

        Stream.concat(names, Stream.of("s".repeat(32) + "/" + "A".repeat(255))).forEach(name -> {
            Rights rights = Rights.ALL.withOperations(List.of(name));
            assertThat(decodeOperation(Bytes.utf8(name))).isEqualTo(rights);
        });
    }

    private static Rights decodeOperation(Bytes name) {
        WireWriter out = new WireWriter();
        out.list(List.of(name), out::bytes);
        return Registration.readRights(new WireReader(out.toBytes()), 4, List.of());
    }

    @Test
    void nameHasOneEncodingAndNoControlCharacters() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> decodeOperation(Bytes.utf8("certs/Pr").concat(Bytes.fromHex("fc"))));
        for (String name : List.of("\ud800", "A\n", "A\u009b", "A B", "a/B", "\u00fc".repeat(128))) {
            assertThatIllegalArgumentException().isThrownBy(() -> PREFIXED.withOperations(List.of("certs/" + name)));
        }
    }

    @Test
    void emptyOrMalformedLimitIsRejected() {
        assertThatIllegalArgumentException().isThrownBy(() -> PREFIXED.withOperations(List.of()));
        assertThatIllegalArgumentException().isThrownBy(() -> PREFIXED.withOperations(List.of("Get")));
        assertThatIllegalArgumentException().isThrownBy(() -> grant(PREFIXED.withOperations(List.of("bank/Get"))));
    }
}
