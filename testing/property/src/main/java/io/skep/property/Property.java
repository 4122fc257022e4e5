package io.skep.property;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * A test that runs many times with random arguments, from a fixed seed. All tries share one instance of the class. A
 * try whose assumption fails is not counted.
 *
 * <p>A parameter is a boolean, byte, char, int, long, enum, string, byte array, {@link java.util.Random} or a list of
 * these, or names its generator with {@link From}.
 */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@Test
@Tag(Property.TAG)
@ExtendWith(PropertyRunner.class)
public @interface Property {
    String TAG = "property";

    /** The system property or JUnit parameter that sets another seed. */
    String SEED = "skep.property.seed";

    /** The system property or JUnit parameter that multiplies the tries. */
    String FACTOR = "skep.property.factor";

    int tries() default 1000;
}
