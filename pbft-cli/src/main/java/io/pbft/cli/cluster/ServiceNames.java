package io.pbft.cli.cluster;

import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.support.CliException;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** Parses the names of built-in services on the command line. */
public final class ServiceNames {
    public static final String EMBEDDED_HELP = " Add embedded if replicas run an embedded service or an unpinned jar."
            + " They then confirm the outcome of every batch, which adds latency.";

    private static final String KEY_VALUE = "kv";

    private ServiceNames() {}

    /** @throws CliException unless the name is that of a service that can be disabled */
    public static BuiltInService parse(String option, String name) {
        if (name.equals(KEY_VALUE)) {
            throw CliException.usage(option + ": the key-value service is always enabled");
        }
        return Arrays.stream(BuiltInService.values())
                .filter(service -> service.serviceName().equals(name))
                .findFirst()
                .orElseThrow(() -> CliException.usage(option + ": there is no built-in service \"" + name
                        + "\". The services are kv, zookeeper, etcd and guest"));
    }

    /** Parses the value of {@code --services}. */
    public static InitialServices initial(List<String> names) {
        Set<BuiltInService> disabled = EnumSet.allOf(BuiltInService.class);
        names.stream()
                .filter(name -> !name.equals(KEY_VALUE) && !name.equals(InitialServices.EMBEDDED_NAME))
                .forEach(name -> disabled.remove(parse("--services", name)));
        return new InitialServices(disabled, names.contains(InitialServices.EMBEDDED_NAME));
    }
}
