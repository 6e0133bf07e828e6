package io.pbft.trials.zookeeper;

import static org.apache.zookeeper.server.ServerCnxnFactory.ZOOKEEPER_SERVER_CNXN_FACTORY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import java.util.Properties;
import org.junit.jupiter.api.Test;

class SuiteLauncherTest {
    @Test
    void upstreamTestsCannotReplaceTheFrontEnd() {
        Properties properties = new SuiteLauncher.PinnedProperties(System.getProperties());
        assertThatIllegalStateException().isThrownBy(() -> properties.setProperty(ZOOKEEPER_SERVER_CNXN_FACTORY, "x"));
        assertThatIllegalStateException().isThrownBy(() -> properties.remove(ZOOKEEPER_SERVER_CNXN_FACTORY));
        assertThat(properties.getProperty(ZOOKEEPER_SERVER_CNXN_FACTORY)).isEqualTo(FrontEndFactory.class.getName());

        properties.setProperty("other", "value");
        assertThat(properties.remove("other")).isEqualTo("value");
    }
}
