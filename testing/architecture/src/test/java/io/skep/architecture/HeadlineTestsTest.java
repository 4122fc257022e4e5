package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Checks the list of the end-to-end tests of {@code bin/test}, because Surefire ignores a name that matches nothing.
 */
class HeadlineTestsTest {
    private static final Path E2E = Checkout.ROOT.resolve("testing/e2e");

    /** Never raise this: a new entry replaces or extends an old one. */
    private static final int MAX_ENTRIES = 26;

    private final List<String> lines = Checkout.read(E2E.resolve("headline-tests"))
            .lines()
            .filter(line -> !line.isBlank() && !line.startsWith("#"))
            .toList();

    @Test
    void theListDoesNotGrow() {
        assertThat(lines)
                .as("testing/e2e/headline-tests is full: remove an old entry, which bin/test --full still runs")
                .hasSizeLessThanOrEqualTo(MAX_ENTRIES);
    }

    @Test
    void noTestBuildsAnEarlierRelease() {
        assertThat(lines).allSatisfy(line -> {
            String[] fileAndMethod = line.split("#", 2);
            String source = Checkout.read(E2E.resolve("src/test/java").resolve(fileAndMethod[0]));
            String tests = fileAndMethod.length == 1
                    ? source
                    : source.split("void " + fileAndMethod[1] + "\\(", 2)[1].split("\n    }\n", 2)[0];
            assertThat(tests).as(line).doesNotContain("EarlierRelease");
        });
    }

    @Test
    void eachLineNamesAnExistingTest() {
        assertThat(lines).isNotEmpty().allSatisfy(line -> {
            String[] fileAndMethod = line.split("#", 2);
            Path source = E2E.resolve("src/test/java").resolve(fileAndMethod[0]);
            assertThat(source).isRegularFile();
            if (fileAndMethod.length == 2) {
                assertThat(Checkout.read(source)).contains("void " + fileAndMethod[1] + "(");
            }
        });
    }
}
