package io.pbft.spring;

import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.ServerOptions;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.ApplicationListener;

/** Reports a halted replica through the application's liveness state and health details. Thread-safe. */
final class ReplicaHaltReporter implements ApplicationListener<ApplicationReadyEvent> {
    private final ApplicationEventPublisher eventPublisher;
    private volatile @Nullable Throwable haltCause;

    /** The health of a replica, in a form that is independent of the version of Spring Boot. */
    record HealthReport(String status, Map<String, Object> details) {}

    ReplicaHaltReporter(ApplicationEventPublisher eventPublisher) {
        this.eventPublisher = eventPublisher;
    }

    /** Returns options that report a halt here and then call the application's own handler. */
    ServerOptions addHaltHandler(ServerOptions options) {
        return options.withOnHalt(halt -> {
            haltCause = halt;
            try {
                publishIfHalted();
            } finally {
                options.onHalt().accept(halt);
            }
        });
    }

    /** Spring Boot resets the liveness state when startup ends, which would hide a halt during startup. */
    @Override
    public void onApplicationEvent(ApplicationReadyEvent ready) {
        publishIfHalted();
    }

    private void publishIfHalted() {
        Throwable halt = haltCause;
        if (halt != null) {
            AvailabilityChangeEvent.publish(eventPublisher, halt, LivenessState.BROKEN);
        }
    }

    /** Only a halt counts as DOWN. Restarting the application would not help a replica that waits for its peers. */
    HealthReport healthReport(ReplicaServer replica) {
        ReplicaStatus status = replica.status();
        Map<String, Object> details = new LinkedHashMap<>();
        details.put("replica", status.id());
        details.put("state", status.state());
        Throwable halt = haltCause;
        String reason = status.halted() == null && halt != null ? halt.toString() : status.halted();
        if (reason != null) {
            details.put("halted", reason);
        }
        return new HealthReport(reason == null ? "UP" : "DOWN", details);
    }
}
