package io.pbft.checks;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that sibling packages depend on each other in one direction, and that every package documents its purpose. */
class PackageOrderTest {
    /**
     * For each parent package, its sub-packages. A sub-package may use only earlier packages in its list. Packages that
     * a plus sign joins may use each other.
     */
    private static final Map<String, String> ORDER = Map.ofEntries(
            entry(
                    "io.pbft.protocol",
                    "check legacy wire ledger kv service membership+governance message codec validation proof repair"),
            entry("io.pbft.client", "core discovery runtime kv service admin"),
            entry("io.pbft.zookeeper", "tree jute mirror core snapshot"),
            entry("io.pbft.checkpoint", "io journal tree store lmdb nodelog legacy durable"),
            entry(
                    "io.pbft.replica.core",
                    "replicated state admin execution checkpoint outcome monitor ordering viewchange engine"),
            entry("io.pbft.replica.server", "files config net disk status doctor admin runtime"),
            entry(
                    "io.pbft.cli",
                    "text support probe load service container cluster kv gateway diagnose sim run"
                            + " backup governance admin recover ledger bench demo guest"),
            entry(
                    "io.pbft.replica",
                    "text core journal outcome votes transfer limits kv timer table service host driver"
                            + " frontend ledger recovery server"),
            entry("io.pbft.replica.host", "bytecode limits legacy environment timer schema"),
            entry("io.pbft.replica.ledger", "files location proof replay"),
            entry(
                    "io.pbft.simulator",
                    "world linear workload model node check adversary byzantine attack minimize summary report junit"),
            entry("io.pbft.support", "text cluster jar"),
            entry("io.pbft.audit", "history ledger observer determinism trial"),
            entry("io.pbft.transport", "dial discovery"),
            entry("io.pbft.etcd", "api codec store core wire rpc server"),
            entry("io.pbft.guest", "cpu linux wire image machine front"));

    /** The classes of later packages that a package uses nevertheless. Each entry closes a cycle, so add no more. */
    private static final Map<String, List<String>> EXCEPTIONS = Map.of(
            "io.pbft.replica.ledger.replay", List.of("BackupFile", "ReplicaFolder"),
            "io.pbft.simulator.node", List.of("CoverageProbes", "SubscriptionCheck"));

    private static final List<Source> MAIN = Repository.open().sources().stream()
            .filter(source -> source.path().contains("/src/main/"))
            .toList();

    @Test
    void subPackagesUseOnlyEarlierSiblings() {
        assertThat(MAIN.stream().flatMap(source -> violations(source).stream())).isEmpty();
    }

    @Test
    void subPackagesOfTheCliDoNotUseItsRoot() {
        Pattern rootClass = Pattern.compile("import (static )?io\\.pbft\\.cli\\.[A-Z]");
        assertThat(MAIN.stream()
                        .filter(source -> source.packageName().startsWith("io.pbft.cli."))
                        .filter(source -> rootClass.matcher(source.code()).find())
                        .map(Source::path))
                .isEmpty();
    }

    /** The rest of the core reads the registry through {@code RegistryView}, and so stays independent of governance. */
    @Test
    void onlyExecutionAndReplicaUseAdministrationWithinTheCore() {
        assertThat(MAIN.stream()
                        .filter(source -> source.isIn("io.pbft.replica.core"))
                        .filter(source -> !source.isIn("io.pbft.replica.core.admin"))
                        .filter(source -> !source.isIn("io.pbft.replica.core.execution"))
                        .filter(source -> source.code().contains("io.pbft.replica.core.admin."))
                        .map(Source::path))
                .containsExactly("pbft-replica/src/main/java/io/pbft/replica/core/engine/Replica.java");
    }

    @Test
    void upwardReferenceAndUnlistedPackageAreReported() {
        String path = "checkpoint/src/main/java/A.java";
        String use = "import io.pbft.checkpoint.tree.StateTree;";
        assertThat(violations(Source.of(path, "package io.pbft.checkpoint.io;\n" + use)))
                .containsExactly(path + " uses tree");
        assertThat(violations(Source.of(path, "package io.pbft.checkpoint.store;\n" + use)))
                .isEmpty();
        assertThat(violations(Source.of(path, "package io.pbft.checkpoint.other;\n")))
                .hasSize(1);
    }

    @Test
    void everyPackageHasAPackageInfo() {
        assertThat(MAIN.stream()
                        .map(source -> source.path().replaceFirst("[^/]+$", "package-info.java"))
                        .distinct()
                        .filter(path -> !Repository.open().files().containsKey(path)))
                .isEmpty();
    }

    private static List<String> violations(Source source) {
        List<String> found = new ArrayList<>();
        List<String> allowed = EXCEPTIONS.getOrDefault(source.packageName(), List.of());
        ORDER.forEach((parent, children) -> {
            if (!source.packageName().startsWith(parent + ".")) {
                return;
            }
            String child = source.packageName().substring(parent.length() + 1).split("\\.", 2)[0];
            int position = position(children, child);
            if (position < 0) {
                found.add(source.packageName() + " is missing from ORDER");
            }
            Pattern.compile(Pattern.quote(parent) + "\\.([a-z0-9]+)[a-z0-9.]*\\.(\\w+)")
                    .matcher(source.code())
                    .results()
                    .filter(use -> position(children, use.group(1)) > position && !allowed.contains(use.group(2)))
                    .forEach(use -> found.add(source.path() + " uses " + use.group(1)));
        });
        return found;
    }

    private static int position(String children, String child) {
        return Stream.of(children.split(" ", -1))
                .map(group -> List.of(group.split("\\+", -1)).contains(child))
                .toList()
                .indexOf(true);
    }
}
