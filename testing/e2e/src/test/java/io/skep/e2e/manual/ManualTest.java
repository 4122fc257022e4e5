package io.skep.e2e.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs the examples of README.md and docs/, and every subcommand of {@code skep}, against a real cluster. The variable
 * {@code SKEP_MANUAL_PAGE} selects pages, as in {@code SKEP_MANUAL_PAGE=access.md,README.md}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Order(1)
class ManualTest {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final Path SUBCOMMANDS = HOME.resolve("testing/e2e/src/test/data/manual/subcommands");

    private ManualCluster cluster = new ManualCluster();
    private boolean lastPageFailed;

    @BeforeAll
    void start() throws IOException {
        cluster.start();
    }

    /** A page that stops halfway can leave anything on the hosts, such as a blocked route. */
    @BeforeEach
    void replaceHostsAfterFailure() throws IOException {
        if (lastPageFailed) {
            cluster.discard();
            cluster = new ManualCluster();
            cluster.start();
        }
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    /** Returns the selected pages that have something to run. */
    static List<String> pages() throws IOException {
        String selected = System.getenv().getOrDefault("SKEP_MANUAL_PAGE", "");
        try (Stream<Path> subcommands = Files.list(SUBCOMMANDS);
                Stream<Path> docs = Files.walk(HOME.resolve("docs"))) {
            return Stream.of(subcommands.sorted(), Stream.of(HOME.resolve("README.md")), docs.sorted())
                    .flatMap(paths -> paths)
                    .map(page -> HOME.relativize(page).toString())
                    .filter(page -> page.endsWith(".md"))
                    .filter(page -> Stream.of(selected.split(",", -1)).anyMatch(page::endsWith))
                    .filter(page -> !steps(page).isEmpty())
                    .toList();
        }
    }

    private static List<ManualPage.Step> steps(String page) {
        try {
            return ManualPage.steps(page, Files.readString(HOME.resolve(page)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @ParameterizedTest
    @MethodSource("pages")
    void page(String name) {
        lastPageFailed = true;
        String end = "end of " + name;
        Shell.Result result = cluster.run(ManualPage.script(name, steps(name)) + "echo '" + end + "'");
        assertThat(result.status() == 0 && result.out().contains(end))
                .withFailMessage(
                        "%s stopped with status %d at the last command below; fix the example, or mark it as"
                                + " CONTRIBUTING.md says%n%s%s",
                        name, result.status(), result.out(), result.err())
                .isTrue();
        lastPageFailed = false;
    }
}
