package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.Service;
import io.pbft.replica.driver.ActivationTrial;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares the stored digests of an index function before and after a type gets different supertypes. */
@Tag("slow")
class IndexDigestTest {
    private static final String TYPES = """
            sealed interface Means { default int rank() { return 0; } int fee(); }
            sealed interface Settled extends Means { default int rank() { return 1; } }
            sealed interface Pending extends Means { default int rank() { return 2; } }
            record Cash(int fee) implements Settled {}
            record Invoice(int fee) implements Pending {}
            record Cheque(int fee) implements Means {}
            record Row(int id, int n, Cash cash, Invoice invoice, Means means, List<Means> all) {}
            static class Bad extends IllegalStateException {}
            static int key(Row r) { BODY }
            """;

    @TempDir
    Path temp;

    private String digest(int level, String body, boolean isMoved) throws IOException {
        String types = isMoved
                ? TYPES.replace("implements Means", "implements Pending, Cloneable")
                        .replace("IllegalStateException", "IllegalArgumentException")
                : TYPES;
        PinnedJar jar = TableJars.of(
                temp,
                1,
                "record Row(int id, int n) {}",
                types.replace("BODY", body),
                "new Row(id, n)",
                "null",
                "group(r.n())",
                "key(r)");
        JarStore jars = JarStore.of();
        jars.add(jar);
        MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
        ActivationTrial replica = new ActivationTrial(
                Digest.ZERO,
                List.of(),
                List.of(),
                store,
                Services.of(new KvStateMachine()).withJars(jars));
        replica.activate("pbft-features", 3, level);
        assertThat(replica.activate(jar.version(), Optional.empty()).failure()).isEmpty();
        Bytes key = Service.prefix("shop").concat(Bytes.utf8("_code#t#a#"));
        return store.state().get(key).orElseThrow().toUtf8();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "return switch (r.means()) { case Pending _ -> 1; default -> 2; };",
                "return r.means() instanceof Pending ? 1 : 2;",
                "return (Object) r.means() instanceof Cloneable ? 1 : 2;",
                "try { Pending it = (Pending) r.means(); return 1; } catch (ClassCastException e) { return 2; }",
                "return r.means().rank();",
                "return r.all().stream().mapToInt(Means::rank).sum();"
            })
    void digestOfAFunctionThatTestsATypeCoversSupertypesFromLevel8On(String body) throws IOException {
        assertThat(digest(8, body, true)).isNotEqualTo(digest(8, body, false));
        assertThat(digest(7, body, true)).isNotEmpty().isEqualTo(digest(7, body, false));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "return r.n();",
                "return switch (r.means()) { case Cash _ -> 1; case Cheque _ -> 2; case Invoice _ -> 3; };",
                "return r.all().getFirst().fee();"
            })
    void functionThatDependsOnNoSupertypeKeepsItsDigestAtLevel8(String body) throws IOException {
        assertThat(digest(8, body, true)).isNotEmpty().isEqualTo(digest(7, body, true));
    }

    @ParameterizedTest
    @ValueSource(ints = {7, 8})
    void constructorRevealsTheSuperclassThatACatchClauseTests(int level) throws IOException {
        String body = "try { throw new Bad(); } catch (IllegalStateException e) { return 1; }";
        assertThat(digest(level, body, true)).isNotEqualTo(digest(level, body, false));
    }
}
