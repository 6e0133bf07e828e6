package io.pbft.cli.cluster;

import io.pbft.protocol.BuiltInService;
import io.pbft.support.CliException;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** Parses the names of built-in services on the command line. */
public final class ServiceNames {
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

    /** Returns the services that are missing from a list of names. */
    static Set<BuiltInService> allExcept(String option, List<String> names) {
        Set<BuiltInService> others = EnumSet.allOf(BuiltInService.class);
        names.stream().filter(name -> !name.equals(KEY_VALUE)).forEach(name -> others.remove(parse(option, name)));
        return others;
    }
}
