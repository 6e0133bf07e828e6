package io.pbft.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.Release;
import java.util.Collections;
import java.util.EnumSet;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Checks the lists of releases that cannot be derived, because they are in a script or use only released API. */
class ReleaseListsTest {
    private static final String TRIAL = "tools/compatibility/src/released/java/io/pbft/compatibility/trial/";

    private final Map<String, String> files = Repository.open().files();

    @Test
    void stagesUpgradeFromAndCompareWithTheLatestRelease() {
        Release previous = Collections.max(EnumSet.complementOf(EnumSet.of(Release.CURRENT)));
        String latest = Pattern.quote(previous.name().substring(1).replace('_', '.') + ".0");
        Matcher commit =
                Pattern.compile(latest + "\", \"([0-9a-f]+)\"").matcher(files.get(TRIAL + "RollingUpgrade.java"));
        assertThat(commit.find()).as("RollingUpgrade has the latest release").isTrue();
        assertThat(files.get(".ci/release-stages"))
                .containsPattern("for release in .*" + latest)
                .containsPattern("essential=.*upgrade-" + latest)
                .contains("compare_with_release " + commit.group(1));
    }

    @Test
    void upgradeActivatesTheNewestLevel() {
        assertThat(files.get(TRIAL + "ConsortiumUpgrade.java"))
                .contains("FEATURE_LEVEL = " + FeatureLevel.NEWEST + ";");
    }
}
