package io.pbft.testing;

import io.pbft.client.PbftClient;
import io.pbft.replica.StateMachine;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * A JUnit extension that starts a new {@link TestCluster} for each test.
 *
 * <pre>{@code
 * @RegisterExtension
 * final ClusterExtension cluster = ClusterExtension.of(Ledger::new);
 *
 * @Test
 * void transfersMoney(PbftClient client) { ... }
 * }</pre>
 *
 * <p>A test method may also declare a {@link TestCluster} parameter.
 */
public final class ClusterExtension implements BeforeEachCallback, AfterEachCallback, ParameterResolver {
    private final TestCluster.Plan plan;
    private @Nullable TestCluster cluster;

    private ClusterExtension(TestCluster.Plan plan) {
        this.plan = plan;
    }

    /** Creates an extension with four replicas and one client. */
    public static ClusterExtension of(Supplier<? extends StateMachine> machines) {
        return of(TestCluster.of(machines));
    }

    public static ClusterExtension of(TestCluster.Plan plan) {
        return new ClusterExtension(plan);
    }

    /**
     * Returns the cluster of the running test.
     *
     * @throws IllegalStateException if no test is running
     */
    public TestCluster cluster() {
        if (cluster == null) {
            throw new IllegalStateException("the cluster exists only while a test runs");
        }
        return cluster;
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        cluster = plan.start();
    }

    @Override
    public void afterEach(ExtensionContext context) {
        if (cluster != null) {
            cluster.close();
            cluster = null;
        }
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return type == TestCluster.class || type == PbftClient.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == TestCluster.class
                ? cluster()
                : cluster().client();
    }
}
