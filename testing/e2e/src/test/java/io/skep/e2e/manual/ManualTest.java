package io.skep.e2e.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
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
 * {@code SKEP_MANUAL_PAGE} selects pages or their parts, as in {@code SKEP_MANUAL_PAGE=README.md,compose.md#secrets}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Order(1)
class ManualTest {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final Path SUBCOMMANDS = HOME.resolve("testing/e2e/src/test/data/manual/subcommands");

    private ManualCluster cluster = new ManualCluster();
    private boolean lastPageFailed;

    /** The examples of a page that share one cluster. */
    record Part(String page, String name, List<ManualPage.Step> steps) {
        boolean isSelectedBy(String suffix) {
            return page.endsWith(suffix) || toString().endsWith(suffix);
        }

        @Override
        public String toString() {
            return page + "#" + name;
        }
    }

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

    static List<Part> selectedParts() throws IOException {
        return shard(
                parts(System.getenv().getOrDefault("SKEP_MANUAL_PAGE", "")), System.getProperty("skep.shard", "1/1"));
    }

    /** Returns each Mth part, from the Nth on, for {@code bin/test --shard N/M}. */
    static List<Part> shard(List<Part> parts, String shard) {
        String[] numberAndCount = shard.split("/", 2);
        int number = Integer.parseInt(numberAndCount[0]);
        int count = Integer.parseInt(numberAndCount[1]);
        return IntStream.range(0, parts.size())
                .filter(index -> index % count == number - 1)
                .mapToObj(parts::get)
                .toList();
    }

    /** Returns the selected parts that have something to run. */
    static List<Part> parts(String selected) throws IOException {
        try (Stream<Path> subcommands = Files.list(SUBCOMMANDS);
                Stream<Path> docs = Files.walk(HOME.resolve("docs"))) {
            return Stream.of(subcommands.sorted(), Stream.of(HOME.resolve("README.md")), docs.sorted())
                    .flatMap(paths -> paths)
                    .map(page -> HOME.relativize(page).toString())
                    .filter(page -> page.endsWith(".md"))
                    .flatMap(ManualTest::read)
                    .filter(part -> Stream.of(selected.split(",", -1)).anyMatch(part::isSelectedBy))
                    .filter(part -> !part.steps().isEmpty())
                    .toList();
        }
    }

    private static Stream<Part> read(String page) {
        try {
            return ManualPage.parts(page, Files.readString(HOME.resolve(page))).entrySet().stream()
                    .map(part -> new Part(page, part.getKey(), part.getValue()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @ParameterizedTest
    @MethodSource("selectedParts")
    void page(Part part) {
        lastPageFailed = true;
        String end = "end of " + part;
        Shell.Result result = cluster.run(ManualPage.script(part.page(), part.steps()) + "echo '" + end + "'");
        assertThat(result.status() == 0 && result.out().contains(end))
                .withFailMessage(
                        "%s stopped with status %d at the last command below; fix the example, or mark it as"
                                + " CONTRIBUTING.md says%n%s%s",
                        part, result.status(), result.out(), result.err())
                .isTrue();
        lastPageFailed = false;
    }
}
