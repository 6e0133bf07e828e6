package io.pbft.cli.service;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.client.admin.internal.DataRisks;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.membership.ServiceReport.Entry;
import io.pbft.protocol.service.WorkLimits;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;

/** Compares an activation with the version that it replaces, because a version inherits none of its options. */
public final class JarRisks {
    private JarRisks() {}

    /** Adds the version and the rules of each service, as f + 1 replicas report them, to a saved configuration. */
    public static ObjectNode save(List<ServiceReport> reports, Quorum quorum, ObjectNode config) {
        ObjectNode services = config.putObject("jarRules");
        for (Entry service : ServiceReport.confirmed(reports, quorum.weak())) {
            ObjectNode saved = services.putObject(service.name()).put("version", service.version());
            ServiceReport.confirmedRules(reports, service, quorum.weak())
                    .ifPresent(rules -> saved.put("steps", rules.limits().steps())
                            .put("minSteps", rules.minSteps())
                            .put("depth", rules.limits().depth())
                            .put("level", rules.level())
                            .put("optedOut", rules.isOptedOut()));
        }
        return config;
    }

    /** Returns the risks of a change, according to a configuration that {@link #save} has completed. */
    public static List<String> of(Action.ChangeJar change, JsonNode config) {
        if (change.next().isRetired()) {
            return List.of();
        }
        JsonNode before = config.path("jarRules").path(change.next().service());
        if (!change.replaced().equals(Digest.ZERO) && before.path("version").asInt() < change.previousVersion()) {
            return List.of("The activation may reset the work limits of version " + change.previousVersion()
                    + ", which are unknown here. Run 'pbft config' first.");
        }
        WorkLimits after = change.limits().orElse(WorkLimits.DEFAULT);
        List<String> risks = new ArrayList<>();
        compare("--max-steps", before.path("steps"), after.steps(), WorkLimits.DEFAULT.steps(), risks);
        compare("--max-depth", before.path("depth"), after.depth(), WorkLimits.DEFAULT.depth(), risks);
        if (change.minSteps() == 0 && before.path("minSteps").asInt() > 0) {
            risks.add("The activation removes the minimum price of a call, so one client can delay all others for"
                    + " longer. To keep the price, pass --min-steps "
                    + before.path("minSteps").asInt() + ".");
        }
        boolean wasOptedOut = before.path("optedOut").asBoolean();
        if (wasOptedOut && change.confirmsOutcomes() && !Feature.CONFIRMED_SERVICES.isActiveAt(featureLevel(config))) {
            risks.add("The activation turns the confirmation of outcomes back on, which delays every reply."
                    + " To keep it off, pass --no-confirm-outcomes.");
        }
        OptionalInt level = before.isMissingNode()
                ? OptionalInt.empty()
                : OptionalInt.of(before.path("level").asInt());
        risks.addAll(DataRisks.ofActivation(change, wasOptedOut, level, featureLevel(config)));
        return risks;
    }

    /** Returns the feature level in a configuration that {@link #save} has completed. */
    public static int featureLevel(JsonNode config) {
        return config.path("jarRules")
                .path(FeatureLevel.SERVICE)
                .path("version")
                .asInt(FeatureLevel.BASE);
    }

    private static void compare(String option, JsonNode saved, long after, long standard, List<String> risks) {
        long before = saved.asLong(after);
        if (after < before || (after > before && after == standard)) {
            risks.add("The activation changes a work limit from " + before + " to " + after + ", so "
                    + (after < before ? "operations that succeed now may fail" : "faulty operations can run longer")
                    + ". To keep the limit, pass " + option + " " + before + ".");
        }
    }
}
