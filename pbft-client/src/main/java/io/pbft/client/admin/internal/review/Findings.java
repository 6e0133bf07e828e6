package io.pbft.client.admin.internal.review;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Collects the parts of a {@link Review}, and keeps each text once. */
final class Findings {
    private final Set<Risk> risks = new LinkedHashSet<>();
    private final Set<String> notes = new LinkedHashSet<>();
    private final Set<String> explanations = new LinkedHashSet<>();

    void risk(Risk risk) {
        risks.add(risk);
    }

    void risk(Risk.Kind kind, String text) {
        risks.add(new Risk(kind, text));
    }

    /** Adds a risk if the condition holds, and otherwise a note. */
    void riskIf(boolean isProbableMistake, Risk.Kind kind, String text) {
        if (isProbableMistake) {
            risk(kind, text);
        } else {
            note(text);
        }
    }

    void note(String text) {
        notes.add(text);
    }

    void explain(String text) {
        explanations.add(text);
    }

    Review toReview() {
        for (Risk risk : risks) {
            notes.remove(risk.text());
            explanations.remove(risk.text());
        }
        return new Review(List.copyOf(risks), List.copyOf(notes), List.copyOf(explanations));
    }
}
