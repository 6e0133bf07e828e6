package io.pbft.examples.sale;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.TypedService;
import io.pbft.testing.InMemoryState;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the ways in which an offer ends, without a cluster. */
class SaleServiceTest implements SaleApi {
    private static final Bytes ZEROS = Bytes.wrap(new byte[32]);
    private static final Envelope ENVELOPE = new Envelope(ZEROS, ZEROS, ZEROS.concat(ZEROS));
    private static final Instant DEADLINE = Instant.EPOCH.plusSeconds(60);

    // Loads the service as a replica does, with its work limits and its fixed locale, time zone and order of
    // collections.
    private final TypedService service =
            (TypedService) PinnedJar.ofClass(SERVICE, 1, SaleService.class).newProvider();
    private final InMemoryState state = new InMemoryState();

    @BeforeEach
    void registerUsers() {
        state.call(service, "birch", new PublishKey(ZEROS));
        register("acme", "seller", Role.SELL);
        register("birch", "buyer", Role.BUY);
    }

    private void register(String organization, String user, Role role) {
        state.call(service, organization, new Register(user, Set.of(role), Optional.empty()));
    }

    /** Returns the code of the refusal, or DONE. */
    private String act(String organization, String user, Step step) {
        Result result = state.call(service, organization, new Act(user, step, Optional.empty()));
        return result instanceof Refused refused ? refused.code() : "DONE";
    }

    private static Offer lot(String name) {
        return new Offer(name, "birch", ZEROS, Map.of("birch", ENVELOPE), Optional.empty());
    }

    private void offer(Offer offer) {
        assertThat(act("acme", "seller", offer)).isEqualTo("DONE");
    }

    private String accept(String name) {
        return act("birch", "buyer", new Accept(new Id("acme", name), ZEROS));
    }

    @Test
    void offerExpiresAtItsDeadline() {
        offer(lot("early").withExpiry(DEADLINE));
        offer(lot("late").withExpiry(DEADLINE));

        state.advanceTo(service, DEADLINE.minusMillis(1));
        assertThat(accept("early")).isEqualTo("DONE");
        state.advanceTo(service, DEADLINE);
        assertThat(accept("late")).isEqualTo("OFFER_EXPIRED");
        assertThat(act("acme", "seller", lot("new").withExpiry(DEADLINE))).isEqualTo("OFFER_EXPIRED");
    }

    @Test
    void offerWithoutADeadlineExpiresAfterSevenDays() {
        offer(lot("early"));
        offer(lot("late"));
        Instant end = Instant.parse("1970-01-08T00:00:00Z");

        state.advanceTo(service, end.minusMillis(1));
        assertThat(accept("early")).isEqualTo("DONE");
        state.advanceTo(service, end);
        assertThat(accept("late")).isEqualTo("OFFER_EXPIRED");
    }

    @Test
    void withdrawnOfferCannotBeAcceptedOrReplaced() {
        offer(lot("tin"));
        register("acme", "colleague", Role.SELL);

        assertThat(act("acme", "colleague", new Withdraw("tin"))).isEqualTo("DONE");

        assertThat(accept("tin")).isEqualTo("WITHDRAWN");
        assertThat(act("acme", "seller", lot("tin"))).isEqualTo("ALREADY_EXISTS");
    }

    @Test
    void competitorCannotWithdrawAnOffer() {
        offer(lot("tin"));
        register("cedar", "seller", Role.SELL);

        assertThat(act("cedar", "seller", new Withdraw("tin"))).isEqualTo("NOT_FOUND");
        assertThat(accept("tin")).isEqualTo("DONE");
    }

    @Test
    void acceptedSaleCannotBeWithdrawn() {
        offer(lot("tin"));
        assertThat(accept("tin")).isEqualTo("DONE");

        assertThat(act("acme", "seller", new Withdraw("tin"))).isEqualTo("ALREADY_ACCEPTED");
    }

    @Test
    void offerStaysInvalidIfItsSellerLosesAndRegainsTheRole() {
        offer(lot("tin"));

        register("acme", "seller", Role.BUY);
        assertThat(accept("tin")).isEqualTo("SELLER_CHANGED");
        register("acme", "seller", Role.SELL);
        assertThat(accept("tin")).isEqualTo("SELLER_CHANGED");
    }

    @Test
    void offerOfAnExpelledMemberCannotBeAccepted() {
        offer(lot("tin"));
        InMemoryState withoutAcme = new InMemoryState();
        state.scan(Bytes.EMPTY, Bytes.EMPTY, 100).forEach(entry -> withoutAcme.put(entry.key(), entry.value()));
        Act act = new Act("buyer", new Accept(new Id("acme", "tin"), ZEROS), Optional.empty());

        assertThat(withoutAcme.call(service, "birch", act)).extracting("code").isEqualTo("NOT_A_MEMBER");
    }

    @Test
    void offerOfAnEarlierJarDoesNotExpireButNeedsItsSellersRole() {
        for (String name : new String[] {"kept", "lost", "withdrawn"}) {
            String row = """
                {"id":{"organization":"acme","name":"NAME"},"offeredBy":"seller",\
                "offer":{"name":"NAME","buyer":"birch","commitment":"AAAA=",\
                "envelopes":{"birch":{"publicKey":"AAAA=","encapsulation":"AAAA=","ciphertext":"CIPHER"}}}}\
                """.replace("AAAA", "A".repeat(43))
                    .replace("CIPHER", "A".repeat(64))
                    .replace("NAME", name);
            state.put(Bytes.utf8("sales#acme#" + name + "#"), Bytes.utf8(row));
        }
        state.advanceTo(service, Instant.parse("2100-01-01T00:00:00Z"));

        assertThat(accept("kept")).isEqualTo("DONE");
        assertThat(act("acme", "seller", new Withdraw("withdrawn"))).isEqualTo("DONE");
        register("acme", "seller", Role.BUY);
        assertThat(accept("lost")).isEqualTo("SELLER_CHANGED");
    }
}
