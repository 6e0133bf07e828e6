package io.pbft.cli.admin;

import io.pbft.cli.cluster.KeyReplacement;
import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Registration;
import io.pbft.support.CliException;
import java.nio.file.Path;
import java.util.function.Supplier;

/** Registers a new key that is generated on this machine for an administrator. */
public final class KeyRotation {
    /** The cluster operations that a rotation uses. */
    public interface Session extends AutoCloseable {
        RegistrySnapshot readRegistry();

        AdminResult.ChangeResult submitRegistration(Registration next);

        RuntimeException rejectionException(Verdict verdict, RegistrySnapshot now);

        void updateClusterJson(RegistrySnapshot now);

        @Override
        void close();
    }

    private final KeyReplacement replacement;
    private final Supplier<? extends Session> sessionFactory;

    /**
     * @param keyFile the administrator's private key
     * @param sessionFactory opens a new connection with the administrator keys that are current at that time
     */
    public KeyRotation(Path keyFile, Supplier<? extends Session> sessionFactory) {
        this.replacement = KeyReplacement.of(keyFile);
        this.sessionFactory = sessionFactory;
    }

    /**
     * @param before the administrator's registration in {@code now}
     * @return the number of the configuration that contains the new key
     */
    public long rotate(Session replicas, RegistrySnapshot now, Registration before) {
        PublicKey key = replacement.prepare();
        long number = before.configuration();
        if (key.equals(before.key())) {
            replicas.updateClusterJson(now);
        } else {
            Registration wanted =
                    new Registration(before.id(), key, before.name(), before.rights(), true, before.configuration());
            AdminResult.ChangeResult result = replicas.submitRegistration(wanted);
            if (result.verdict() == Verdict.DONE && now.directlyPrecedes(result.number())) {
                number = result.number();
                replicas.updateClusterJson(now.withRegistration(number, wanted));
            } else if (result.verdict() == Verdict.DONE || result.verdict() == Verdict.OUTDATED) {
                number = findRotation(wanted);
            } else if (result.verdict() == Verdict.KEY_IN_USE) {
                throw CliException.failed("the key in " + replacement.next()
                        + " is already in use by another client or a replica. Move that file away and retry");
            } else {
                throw replicas.rejectionException(result.verdict(), now);
            }
        }
        // Reconnecting has already completed the replacement if the session used the rotated key.
        if (replacement.isPending()) {
            replacement.complete();
        }
        return number;
    }

    /**
     * Reads the registry again after a concurrent change, which may be an earlier attempt. Reconnects, because the rotation
     * may have retired this session's key.
     */
    private long findRotation(Registration wanted) {
        try (Session replicas = sessionFactory.get()) {
            RegistrySnapshot now = replicas.readRegistry();
            Registration registered = now.find(wanted.id())
                    .filter(registration ->
                            registration.active() && registration.key().equals(wanted.key()))
                    .orElseThrow(() -> replicas.rejectionException(Verdict.OUTDATED, now));
            replicas.updateClusterJson(now);
            return registered.configuration();
        }
    }
}
