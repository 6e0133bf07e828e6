package io.pbft.spring;

import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;

/** Reports at startup if {@code pbft.replica} is set but the starter cannot start that replica. */
@AutoConfiguration
@ConditionalOnProperty("pbft.replica")
final class ReplicaSettingsCheck {
    private static final String SERVER_CLASS = "io.pbft.replica.server.ReplicaServer";

    private ReplicaSettingsCheck() {}

    /** A post-processor runs even if the application initializes its beans lazily. */
    @Bean
    static BeanFactoryPostProcessor pbftReplicaSettingsCheck(Environment environment) {
        return beans -> {
            String replica = environment.getProperty("pbft.replica");
            if (!environment.containsProperty("pbft.directory")) {
                // Not an error, because omitting the directory is the documented way to disable the starter.
                LogFactory.getLog(ReplicaSettingsCheck.class)
                        .warn("The starter does not start replica " + replica + " because pbft.directory is not set.");
            } else if (!ClassUtils.isPresent(SERVER_CLASS, beans.getBeanClassLoader())) {
                throw new IllegalStateException("Cannot start replica " + replica
                        + " because io.pbft:pbft-replica is not on the class path. Add that dependency, or remove the"
                        + " property pbft.replica.");
            }
        };
    }
}
