package io.pbft.examples.sale;

import io.pbft.examples.sale.SaleApi.Sale;
import java.io.PrintStream;
import java.util.Locale;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Prints offers and proofs. It escapes the terms, because the replicas cannot check them and a seller can use its own client.
 *
 * @param out receives exactly one line, which ends with the terms
 * @param notes receives the explanations, which contain no terms
 */
record Display(PrintStream out, PrintStream notes) {
    /** Matches the backslash, line and paragraph separators, and control, formatting and unassigned characters. */
    private static final Pattern UNSAFE = Pattern.compile("[\\\\\\p{Zl}\\p{Zp}\\p{C}]");

    void showOffer(Sale sale, SaltedTerms terms) {
        notes.println("Sealed to: "
                + String.join(", ", new TreeSet<>(sale.offer().envelopes().keySet())));
        notes.println(sale.acceptedBy()
                .map(user -> "Accepted by: " + user)
                .or(() -> sale.withdrawnBy().map(user -> "Withdrawn by: " + user))
                .orElse("Expires: " + sale.expires().map(String::valueOf).orElse("never")));
        out.println(escape(terms));
    }

    void showProof(Sale sale, SaltedTerms terms) {
        String seller = sale.id().organization() + " (" + sale.offeredBy() + ")";
        String buyer = sale.offer().buyer() + " (" + sale.acceptedBy().orElseThrow() + ")";
        out.println(seller + " sold " + sale.id().name() + " to " + buyer + ": " + escape(terms));
        notes.println("The proof covers one sale. All text after the first colon is the seller's terms.");
        notes.println("It contains no signature of " + seller + " or " + buyer
                + ". It trusts the replicas in the cluster file,");
        notes.println("the members who approve the service's code, and each party to identify its own users.");
    }

    /** Returns the terms as one line, without the line break that ends a text file. */
    private static String escape(SaltedTerms terms) {
        String text = terms.terms().replaceFirst("\\r?\\n\\z", "");
        return UNSAFE.matcher(text)
                .replaceAll(
                        match -> Matcher.quoteReplacement(escape(match.group().codePointAt(0))));
    }

    private static String escape(int character) {
        return switch (character) {
            case '\\' -> "\\\\";
            case '\n' -> "\\n";
            case '\r' -> "\\r";
            case '\t' -> "\\t";
            default -> String.format(Locale.ROOT, "\\u{%X}", character);
        };
    }
}
