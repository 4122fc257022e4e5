package io.skep.property;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

class PropertyRunnerTest {
    private static final List<Object> SEEN = new ArrayList<>();

    static class Holds {
        @Property(tries = 50)
        void records(boolean counted, @Length(min = 1, max = 3) List<@Between(min = -1, max = 1) Integer> numbers) {
            assumeTrue(counted);
            SEEN.add(numbers.size() + ":" + numbers.getFirst());
        }
    }

    static class Fails {
        Generator<String> lines() {
            return Generators.of("a\n");
        }

        @Property
        void fails(@From("lines") String line, @Length(min = 9, max = 9) byte[] bytes) {
            if (bytes[0] == Byte.MAX_VALUE) {
                bytes[0] = 0;
                throw new IllegalStateException("on purpose");
            }
        }
    }

    static class Vacuous {
        @Property(tries = 5)
        void checksNothing(@Between(max = 9) int number) {
            assumeTrue(number > 9);
        }
    }

    private static String failures(Class<?> testClass, long seed, int factor) {
        SummaryGeneratingListener listener = new SummaryGeneratingListener();
        LauncherFactory.create()
                .execute(
                        LauncherDiscoveryRequestBuilder.request()
                                .selectors(selectClass(testClass))
                                .configurationParameter(Property.SEED, String.valueOf(seed))
                                .configurationParameter(Property.FACTOR, String.valueOf(factor))
                                .build(),
                        listener);
        return listener.getSummary().getFailures().stream()
                .map(failure -> failure.getException().toString())
                .collect(Collectors.joining());
    }

    @Test
    void runsEveryTryWithinTheBounds() {
        assertThat(failures(Holds.class, 1, 4)).isEmpty();
        assertThat(SEEN).hasSize(200).containsOnly("1:-1", "1:0", "1:1", "2:-1", "2:0", "2:1", "3:-1", "3:0", "3:1");
    }

    @Test
    void aFailureNamesItsArgumentsAndTheSeedThatReplaysIt() {
        assertThat(failures(Fails.class, 7, 1))
                .contains("-Dskep.property.seed=7", "line = \"a\\u000a\"", "on purpose")
                .containsPattern("bytes = 0x7f\\w{16}\n")
                .isEqualTo(failures(Fails.class, 7, 1))
                .isNotEqualTo(failures(Fails.class, 8, 1).replace("seed=8", "seed=7"));
    }

    @Test
    void failsIfNoArgumentsMeetTheAssumptions() {
        assertThat(failures(Vacuous.class, 1, 1)).contains("the assumptions reject most arguments");
    }
}
