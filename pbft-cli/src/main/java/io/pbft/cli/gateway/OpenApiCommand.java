package io.pbft.cli.gateway;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.pbft.gateway.OpenApi;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.TypedService;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.jar.ServiceFiles;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft service openapi}. */
@Command(
        name = "openapi",
        description = {
            "Print an OpenAPI 3.1 description of a jar's operations, as the gateway serves them.",
            "The service must extend TypedService. This command runs the jar's code."
        },
        footer = {"Examples:", "  pbft service openapi bank.jar"})
public final class OpenApiCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Parameters(index = "0", paramLabel = "JAR", description = "The pinned jar of the service.")
    private Path file;

    @Override
    public Integer call() throws JsonProcessingException {
        PinnedJar jar = ServiceFiles.readPinned(file);
        String text = OpenApi.describe(load(jar), jar.version().version());
        spec.commandLine().getOut().println(text);
        spec.commandLine().getOut().flush();
        return Exit.OK;
    }

    private TypedService load(PinnedJar jar) {
        ServiceProvider provider;
        try {
            provider = jar.newProvider();
            provider.create();
        } catch (RuntimeException | LinkageError e) {
            throw CliException.usage("cannot load " + file + ": " + Objects.requireNonNullElse(e.getCause(), e), e);
        }
        if (provider instanceof TypedService service) {
            return service;
        }
        throw CliException.usage("cannot describe " + file + ", because its provider does not extend TypedService");
    }
}
