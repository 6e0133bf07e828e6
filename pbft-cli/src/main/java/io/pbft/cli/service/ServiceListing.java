package io.pbft.cli.service;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.membership.ServiceReport.Entry;
import io.pbft.support.text.Json;
import java.util.List;

/** Formats services for {@code status}, {@code config} and {@code upgrade status}. */
public final class ServiceListing {
    private ServiceListing() {}

    /** Returns the services that f + 1 replicas report alike, or all replicas if fewer have sent a report. */
    public static List<Entry> of(List<ServiceReport> reports, Quorum quorum) {
        long reporting = reports.stream()
                .filter(report -> !report.equals(ServiceReport.NONE))
                .count();
        return ServiceReport.confirmed(reports, (int) Math.min(quorum.weak(), reporting));
    }

    public static String describe(Entry service) {
        String code = switch (service.kind()) {
            case ServiceReport.BUILT_IN -> "built in";
            case ServiceReport.RETIRED -> "retired";
            case ServiceReport.PINNED -> "sha256 " + service.sha256();
            default -> service.sha256().isEmpty() ? "embedded" : "not pinned, sha256 " + service.sha256();
        };
        return "service " + service.name() + ": version " + service.version() + ", " + code;
    }

    public static void addTo(ArrayNode list, List<Entry> services) {
        services.forEach(service -> list.add(toJson(service)));
    }

    public static ObjectNode toJson(Entry service) {
        return Json.object()
                .put("name", service.name())
                .put("version", service.version())
                .put("kind", service.kind())
                .put("sha256", service.sha256().isEmpty() ? null : service.sha256());
    }
}
