package io.pbft.simulator.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.TestTemplate;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Runs a JUnit test once for each seed from {@link #first} to {@link #last}, passing the seed as its {@code long}
 * parameter. The test report names the failing seeds, and each seed can be run individually.
 *
 * <pre>{@code
 * @Seeds(last = 50)
 * void bankSurvivesFaults(long seed) {
 *     BANK.check(seed, seed);
 * }
 * }</pre>
 *
 * <p>Requires JUnit Jupiter 5 or 6, which you must add as a dependency yourself.
 */
@Documented
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@TestTemplate
@ExtendWith(SeedsExtension.class)
@SuppressWarnings("exports") // The extension is internal.
public @interface Seeds {
    /** The first seed, which must not be negative. */
    long first() default 1;

    /** The last seed, which must not be less than the first. */
    long last();
}
