package io.pbft.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.module.ModuleDescriptor;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that the library jars are usable on the class path, on the module path and through the BOM. */
class ModulesTest {
    private static final Repository REPOSITORY = Repository.open();
    private static final Pattern MODULE_NAME = Pattern.compile("<module\\.name>([\\w.]+)</module\\.name>");
    private static final Pattern ARTIFACT = Pattern.compile("<artifactId>(pbft-[\\w-]+)</artifactId>");

    /** The modules that applications depend on. */
    private static final List<String> LIBRARIES = List.of(
            "crypto",
            "protocol",
            "transport",
            "pbft-service",
            "checkpoint",
            "pbft-replica",
            "pbft-client",
            "simulator",
            "integrations/pbft-testing",
            "services/zookeeper",
            "services/etcd",
            "services/guest");

    /** Further library modules, which need no module descriptor. */
    private static final List<String> INTEGRATIONS =
            List.of("integrations/pbft-micrometer", "integrations/pbft-spring-boot-starter");

    @Test
    void moduleNamesAreUniqueAndPrefixTheirPackages() {
        Map<String, String> folderOfName = new TreeMap<>();
        for (String folder : Tidy.DIRECTION.keySet()) {
            String name = moduleName(folder);
            assertThat(ModuleDescriptor.newAutomaticModule(name).build().name()).isEqualTo(name);
            assertThat(folderOfName.put(name, folder)).as(name).isNull();
            // Stored jars link to the packages of the service API, which are older than its module.
            String prefix = folder.equals("pbft-service") ? "io\\.pbft\\.(checkpoint|replica)" : Pattern.quote(name);
            for (Source source : main(folder)) {
                assertThat(source.packageName() + ".").as(source.path()).matches(prefix + "\\..*");
            }
        }
    }

    @Test
    void descriptorMatchesTheAutomaticModuleName() {
        List<String> described = new ArrayList<>();
        for (String folder : Tidy.DIRECTION.keySet()) {
            String descriptor = REPOSITORY.files().get(folder + "/src/main/java/module-info.java");
            if (descriptor != null) {
                described.add(folder);
                assertThat(descriptor).contains("\nmodule " + moduleName(folder) + " {");
            }
        }
        assertThat(described).containsAll(LIBRARIES);
    }

    @Test
    void noPackageIsSplitBetweenJars() {
        Map<String, TreeSet<String>> foldersOfPackage = new TreeMap<>();
        for (String folder : Tidy.DIRECTION.keySet()) {
            for (Source source : main(folder)) {
                foldersOfPackage
                        .computeIfAbsent(source.packageName(), name -> new TreeSet<>())
                        .add(folder);
            }
        }
        assertThat(foldersOfPackage).containsKey("io.pbft.client");
        assertThat(foldersOfPackage)
                .allSatisfy((name, folders) -> assertThat(folders).hasSize(1));
    }

    @Test
    void billOfMaterialsListsEveryLibrary() {
        String bom = REPOSITORY.files().get("integrations/bom/pom.xml");
        List<String> named = new ArrayList<>();
        Matcher artifacts = ARTIFACT.matcher(bom);
        while (artifacts.find()) {
            named.add(artifacts.group(1));
        }
        List<String> expected = new ArrayList<>(List.of("pbft-parent", "pbft-bom"));
        for (String folder :
                Stream.concat(LIBRARIES.stream(), INTEGRATIONS.stream()).toList()) {
            String name = folder.substring(folder.indexOf('/') + 1);
            expected.add(name.startsWith("pbft-") ? name : "pbft-" + name);
        }
        assertThat(named).containsExactlyElementsOf(expected);
    }

    @Test
    void readmeNamesTheVersionOfTheBuild() {
        String version = first(
                Pattern.compile("<revision>(.*)</revision>"), REPOSITORY.files().get("pom.xml"));
        assertThat(REPOSITORY.files().get("README.md")).contains("<version>" + version + "</version>");
    }

    @Test
    void consumerProjectsUseTheVersionOfTheBuild() {
        Pattern revision = Pattern.compile("<revision>(.*)</revision>");
        assertThat(first(revision, REPOSITORY.files().get("tools/compatibility/consumers/pom.xml")))
                .isEqualTo(first(revision, REPOSITORY.files().get("pom.xml")));
    }

    private static List<Source> main(String folder) {
        return REPOSITORY.sources().stream()
                .filter(source -> source.path().startsWith(folder + "/src/main/java/"))
                .toList();
    }

    private static String moduleName(String folder) {
        return first(MODULE_NAME, REPOSITORY.files().get(folder + "/pom.xml"));
    }

    private static String first(Pattern pattern, String text) {
        Matcher found = pattern.matcher(text);
        assertThat(found.find()).as("%s in %s", pattern, text).isTrue();
        return found.group(1);
    }
}
