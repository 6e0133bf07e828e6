package io.pbft.protocol;

import com.code_intelligence.jazzer.junit.FuzzTest;
import java.nio.charset.StandardCharsets;

/** Fuzzes the configuration parser, which must either throw ConfigException or return a value that round-trips. */
class ConfigFuzzTest {
    @FuzzTest(maxDuration = "3s")
    void parse(byte[] json) {
        FakeSignatureScheme scheme = new FakeSignatureScheme();
        ClusterConfig config;
        try {
            config = ClusterConfig.parse("cluster.json", json, scheme);
        } catch (ConfigException e) {
            if (!e.getMessage().startsWith("cluster.json: ")) {
                throw new AssertionError("the message lacks the file name: " + e.getMessage());
            }
            return;
        }
        byte[] written = config.toJson().getBytes(StandardCharsets.UTF_8);
        if (!ClusterConfig.parse("cluster.json", written, scheme).equals(config)) {
            throw new AssertionError("the configuration does not round-trip: " + config);
        }
    }
}
