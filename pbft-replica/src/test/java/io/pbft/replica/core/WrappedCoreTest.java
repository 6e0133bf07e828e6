package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class WrappedCoreTest {
    /** A method that is not delegated would silently return the default value of {@link Core}. */
    @Test
    void delegatesEveryQueryToWrappedCore() {
        List<String> answered = Arrays.stream(WrappedCore.class.getDeclaredMethods())
                .filter(Method::isDefault)
                .map(Method::getName)
                .toList();
        assertThat(Core.class.getDeclaredMethods())
                .extracting(Method::getName)
                .filteredOn(name -> !name.equals("step"))
                .isNotEmpty()
                .allMatch(answered::contains);
    }
}
