package io.pbft.cli.container;

import io.pbft.support.CliException;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The options of {@code pbft init} that write a Compose file or Kubernetes manifests. */
public final class ContainerOptions {
    private static final String IMAGE_PATTERN = "[a-zA-Z0-9][a-zA-Z0-9._:/@-]{0,511}";
    private static final String DNS_LABEL_PATTERN = "[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?";

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(names = "--compose", description = "Write a Compose file to D/compose, with one container per replica.")
    private boolean compose;

    @Option(
            names = "--kubernetes",
            paramLabel = "NAMESPACE",
            description = "Write manifests for this namespace to D/kubernetes.")
    private Optional<String> namespace = Optional.empty();

    @Option(names = "--image", paramLabel = "IMAGE", description = "The image for --compose or --kubernetes.")
    private Optional<String> image = Optional.empty();

    /** @throws CliException if the options are invalid or conflict */
    public Optional<Deployment> deployment() {
        if (!compose && namespace.isEmpty()) {
            if (image.isPresent()) {
                throw CliException.usage("--image requires --compose or --kubernetes");
            }
            return Optional.empty();
        }
        String option = compose ? "--compose" : "--kubernetes";
        for (String other : List.of("--kubernetes", "--replica", "--host", "--base-port", "--public-key")) {
            if (!other.equals(option) && spec.commandLine().getParseResult().hasMatchedOption(other)) {
                throw CliException.usage(other + " cannot be combined with " + option
                        + ", which chooses the replicas' addresses and generates their keys");
            }
        }
        String reference = image.orElseThrow(
                () -> CliException.usage(option + " requires --image. Build an image with dist/build-image"));
        if (!reference.matches(IMAGE_PATTERN)) {
            throw CliException.usage("--image: expected a reference such as example.com/pbft:1, found " + reference);
        }
        if (namespace.isPresent() && !namespace.get().matches(DNS_LABEL_PATTERN)) {
            throw CliException.usage("--kubernetes: expected a namespace of up to 63 lowercase letters, digits and"
                    + " inner hyphens, found " + namespace.get());
        }
        return Optional.of(
                compose
                        ? new ComposeDeployment(reference)
                        : new KubernetesDeployment(reference, namespace.orElseThrow()));
    }
}
