package io.pbft.spring;

import io.micrometer.observation.ObservationRegistry;
import io.pbft.client.CallListener;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Passphrase;
import io.pbft.micrometer.ClientObservations;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import org.jetbrains.annotations.ApiStatus;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.LazyInitializationExcludeFilter;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;

/**
 * Configures a {@link PbftClient} if {@code pbft.directory} is set. If {@code pbft.replica} is also set, configures a
 * {@link ReplicaServer} that runs the application's {@link StateMachine}. Both are closed with the application context,
 * and an application-defined bean overrides either.
 */
@AutoConfiguration
@ConditionalOnProperty("pbft.directory")
@EnableConfigurationProperties(PbftProperties.class)
@ApiStatus.Internal
public class PbftAutoConfiguration {

    /** The client is lazy, because an application that only runs a replica has no client key. */
    @Bean
    @Lazy
    @ConditionalOnMissingBean
    PbftClient pbftClient(PbftProperties properties, ObjectProvider<CallListener> listener) {
        ClientConfig config = ClientConfig.fromDirectory(
                        properties.directory(),
                        properties.clientId(),
                        properties.readPassphrase().orElse(null))
                .withListener(listener.getIfAvailable(() -> CallListener.NONE));
        if (properties.trustedReplica() != null) {
            config = config.withTrustedReplica(properties.trustedReplica());
        }
        return PbftClient.connect(properties.deadline() == null ? config : config.withDeadline(properties.deadline()));
    }

    /** Records client calls in the application's observation registry. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass({ClientObservations.class, ObservationRegistry.class})
    static class Observed {
        @Bean
        @ConditionalOnMissingBean
        CallListener pbftObservations(ObjectProvider<ObservationRegistry> registry) {
            return registry.stream()
                    .findFirst()
                    .<CallListener>map(ClientObservations::new)
                    .orElse(CallListener.NONE);
        }
    }

    /** Runs a replica inside the application. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(ReplicaServer.class)
    @ConditionalOnProperty("pbft.replica")
    static class Replicated {
        /** No bean depends on the replica, so lazy initialization would never start it. */
        @Bean
        static LazyInitializationExcludeFilter pbftEagerReplica() {
            return LazyInitializationExcludeFilter.forBeanTypes(ReplicaServer.class);
        }

        @Bean
        ReplicaHaltReporter pbftHaltReporter(ApplicationEventPublisher events) {
            return new ReplicaHaltReporter(events);
        }

        @Bean
        @ConditionalOnMissingBean
        ReplicaServer pbftReplica(
                PbftProperties properties,
                StateMachine stateMachine,
                ObjectProvider<ServerOptions> options,
                ReplicaHaltReporter halts) {
            Integer id = properties.replica();
            if (id == null) {
                throw new IllegalStateException("pbft.replica is empty; set it to a replica ID");
            }
            // A replica also reads keys while it runs, so it uses the default passphrase.
            properties.readPassphrase().ifPresent(Passphrase::setDefault);
            ServerOptions chosen = halts.addHaltHandler(options.getIfAvailable(() -> ServerOptions.DEFAULT));
            return ReplicaServer.fromDirectory(properties.directory(), id, stateMachine, chosen);
        }

        /** The health indicator for Spring Boot 4. */
        @Configuration(proxyBeanMethods = false)
        @ConditionalOnClass(HealthIndicator.class)
        static class Boot4Health {
            @Bean
            @ConditionalOnMissingBean(name = "pbftReplicaHealthIndicator")
            HealthIndicator pbftReplicaHealthIndicator(ReplicaServer replica, ReplicaHaltReporter halts) {
                return () -> {
                    ReplicaHaltReporter.HealthReport report = halts.healthReport(replica);
                    return Health.status(report.status())
                            .withDetails(report.details())
                            .build();
                };
            }
        }

        /** The same indicator for Spring Boot 3, which has the health types in another package. */
        @Configuration(proxyBeanMethods = false)
        @ConditionalOnClass(org.springframework.boot.actuate.health.HealthIndicator.class)
        @ConditionalOnMissingClass("org.springframework.boot.health.contributor.HealthIndicator")
        static class Boot3Health {
            @Bean
            @ConditionalOnMissingBean(name = "pbftReplicaHealthIndicator")
            org.springframework.boot.actuate.health.HealthIndicator pbftReplicaHealthIndicator(
                    ReplicaServer replica, ReplicaHaltReporter halts) {
                return () -> {
                    ReplicaHaltReporter.HealthReport report = halts.healthReport(replica);
                    return org.springframework.boot.actuate.health.Health.status(report.status())
                            .withDetails(report.details())
                            .build();
                };
            }
        }
    }
}
