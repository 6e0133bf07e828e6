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
    void stagesUpgradeFromAndCompareWithThePreviousRelease() {
        Release previous = Collections.max(EnumSet.complementOf(EnumSet.of(Release.CURRENT)));
        String version = previous.name().substring(1).replace('_', '.') + ".0";
        String trial = files.get(TRIAL + "RollingUpgrade.java");
        assertThat(trial).contains("RELEASE = \"" + version + "\";", "RELEASED_LEVEL = " + previous.generation() + ";");
        Matcher commit = Pattern.compile("COMMIT = \"([0-9a-f]+)\"").matcher(trial);
        assertThat(commit.find()).as("RollingUpgrade names the released commit").isTrue();
        assertThat(files.get(".ci/release-stages"))
                .contains("stage upgrade-" + version, "compare_with_release " + commit.group(1))
                .containsPattern("essential=.*upgrade-" + Pattern.quote(version));
    }

    @Test
    void upgradeActivatesTheNewestLevel() {
        assertThat(files.get(TRIAL + "ConsortiumUpgrade.java"))
                .contains("FEATURE_LEVEL = " + FeatureLevel.NEWEST + ";");
    }
}
