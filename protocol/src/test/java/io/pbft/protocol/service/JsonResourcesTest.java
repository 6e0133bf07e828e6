package io.pbft.protocol.service;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.CorpusTypes.Branch;
import io.pbft.protocol.service.CorpusTypes.Chain;
import io.pbft.protocol.service.CorpusTypes.Plain;
import io.pbft.protocol.service.CorpusTypes.Rich;
import io.pbft.protocol.service.CorpusTypes.SetTree;
import io.pbft.protocol.service.CorpusTypes.StringKeys;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.IntToLongFunction;
import org.junit.jupiter.api.Test;

/** Checks that no outcome of a format depends on the stack of its thread or on the history of its process. */
class JsonResourcesTest {
    private static Bytes json(String sample) {
        return Bytes.wrap(JsonCorpus.expand(sample).getBytes(ISO_8859_1));
    }

    @Test
    void mapWithManySimilarKeysIsAccepted() {
        Map<String, Long> amounts = new TreeMap<>();
        for (int i = 0; i < 6_000; i++) {
            amounts.put(String.format(Locale.ROOT, "warehouse-1/r%02d/s%02d/b%02d/", i / 100, i / 10 % 10, i % 10), 1L);
        }
        for (Format<StringKeys> format :
                List.of(Format.json(StringKeys.class), Format.canonicalJson(StringKeys.class))) {
            assertThat(format.decode(format.encode(new StringKeys(amounts))).v())
                    .isEqualTo(amounts);
        }
    }

    @Test
    void invalidNameIsRejectedAfterASimilarValidOne() {
        Format<StringKeys> format = Format.canonicalJson(StringKeys.class);
        format.decode(json("{'v':{'a':1}}"));
        assertThatIllegalArgumentException().isThrownBy(() -> format.decode(json("{'v':{'%FFa':1}}")));
    }

    /** Half of the default stack, which no state of the JIT compiler makes large enough for Jackson's recursion. */
    private static void onSmallStack(Runnable test) throws InterruptedException, ExecutionException {
        FutureTask<Void> task = new FutureTask<>(test, null);
        new Thread(null, task, "small-stack", 512 << 10).start();
        task.get();
    }

    @Test
    void deepestValuesNeedLittleOfTheCallersStack() throws Exception {
        Format<Rich> canonical = Format.canonicalJson(Rich.class);
        Format<Rich> strict = Format.strictJson(Rich.class);
        Format<Plain> legacy = Format.json(Plain.class);
        Bytes chain = json("<1000*{'type':'Chain','v':>null<1000*}>");
        Bytes sets = json("<500*{'type':'SetTree','v':[><500*]}>");
        Bytes lists = json("<500*{'type':'Branch','v':[><500*]}>");
        Bytes shorter = json("<127*{'type':'Chain','v':>{'type':'Chain'}<127*}>");
        onSmallStack(() -> {
            assertThat(canonical.encode(canonical.decode(chain))).isEqualTo(chain);
            assertThat(canonical.encode(canonical.decode(sets))).isEqualTo(sets);
            assertThat(canonical.encode(canonical.decode(json("<1000*{'v':>null<1000*,'type':'Chain'}>"))))
                    .isEqualTo(chain);
            assertThat(legacy.encode(legacy.decode(lists))).isEqualTo(lists);
            assertThat(strict.encode(strict.decode(shorter))).isEqualTo(shorter);
        });
    }

    @Test
    void valuesBeyondTheLimitFailWithoutOverflowing() throws Exception {
        Format<Rich> canonical = Format.canonicalJson(Rich.class);
        Rich tooDeep = new Chain(Optional.of(canonical.decode(json("<1000*{'type':'Chain','v':>null<1000*}>"))));
        Branch cyclicList = new Branch(new ArrayList<>());
        cyclicList.v().add(cyclicList);
        Set<Rich> elements = Collections.newSetFromMap(new IdentityHashMap<>());
        SetTree cyclicSet = new SetTree(elements);
        elements.add(cyclicSet);
        onSmallStack(() -> {
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> canonical.decode(json("<10000*{'type':'Chain','v':>")))
                    .withMessage("this is no Rich");
            for (Format<Rich> format : List.of(canonical, Format.strictJson(Rich.class))) {
                for (Rich value : List.of(tooDeep, cyclicSet)) {
                    assertThatIllegalArgumentException()
                            .isThrownBy(() -> format.encode(value))
                            .withMessage("this Rich cannot be written as JSON");
                }
            }
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> Format.json(Plain.class).encode(cyclicList))
                    .withMessage("this Plain cannot be written as JSON");
        });
    }

    @Test
    void interruptNeitherChangesTheOutcomeNorIsLost() {
        Format<Rich> format = Format.canonicalJson(Rich.class);
        Thread.currentThread().interrupt();
        try {
            assertThat(format.decode(json("<200*{'type':'Chain','v':>null<200*}>")))
                    .isInstanceOf(Chain.class);
        } finally {
            assertThat(Thread.interrupted()).isTrue();
        }
    }

    record Traced(Optional<Traced> v) {
        static final ThreadLocal<List<Traced>> CREATED = ThreadLocal.withInitial(ArrayList::new);

        Traced {
            CREATED.get().add(this);
        }
    }

    @Test
    void deepestStrictValueIsCreatedOnTheCallersThread() {
        try {
            Format.strictJson(Traced.class).decode(json("<127*{'v':>{}<127*}>"));
            assertThat(Traced.CREATED.get().size()).isEqualTo(128);
        } finally {
            Traced.CREATED.remove();
        }
    }

    /** Allocated bytes measure the work, because a decoder that looks ahead for "type" copies the tokens. */
    @Test
    void workOfStrictJsonDoesNotGrowWithTheDepthOfASealedType() {
        Format<Rich> format = Format.strictJson(Rich.class);
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        IntToLongFunction allocated = levels -> {
            Bytes input = json("<#*{'v':>{'v':[<50000*null,>null],'type':'SetTree'}<#*,'type':'Chain'}>"
                    .replace("#", "" + levels));
            long before = threads.getCurrentThreadAllocatedBytes();
            assertThat(format.decode(input)).isInstanceOf(Chain.class);
            return threads.getCurrentThreadAllocatedBytes() - before;
        };
        long shallow = allocated.applyAsLong(1);
        assertThat(allocated.applyAsLong(125)).isLessThan(2 * shallow);
    }

    record Name(String text) implements Comparable<Name> {
        Name {
            if (text.equals("overflow")) {
                throw new StackOverflowError();
            }
        }

        @Override
        public String text() {
            if (text.equals("unreadable")) {
                throw new StackOverflowError();
            }
            return text;
        }

        @Override
        public int compareTo(Name other) {
            return text.compareTo(other.text);
        }
    }

    record Names(Map<Name, Long> counts) {}

    @Test
    void stackOverflowInARecordIsThrownUnwrapped() {
        for (Format<Name> format : List.of(
                Format.json(Name.class),
                Format.uncheckedJson(Name.class),
                Format.canonicalJson(Name.class),
                Format.strictJson(Name.class),
                Format.tolerantJson(Name.class))) {
            assertThatThrownBy(() -> format.decode(json("{'text':'overflow'}"))).isInstanceOf(StackOverflowError.class);
            assertThatThrownBy(() -> format.encode(new Name("unreadable"))).isInstanceOf(StackOverflowError.class);
        }
    }

    @Test
    void stackOverflowInAMapKeyIsThrownUnwrapped() {
        for (Format<Names> format : List.of(Format.json(Names.class), Format.canonicalJson(Names.class))) {
            assertThat(format.decode(json("{'counts':{'a':1}}")).counts()).containsKey(new Name("a"));
            assertThatThrownBy(() -> format.decode(json("{'counts':{'overflow':1}}")))
                    .isInstanceOf(StackOverflowError.class);
        }
    }

    @Test
    void errorInsideAFunctionsExceptionIsThrownUnwrapped() {
        Error error = new OutOfMemoryError();
        Format<String> format = Format.of(
                String.class,
                text -> CompletableFuture.<byte[]>failedFuture(error).join(),
                bytes -> CompletableFuture.<String>failedFuture(error).get());
        assertThatThrownBy(() -> format.encode("a")).isSameAs(error);
        assertThatThrownBy(() -> format.decode(Bytes.EMPTY)).isSameAs(error);
    }
}
