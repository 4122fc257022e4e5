package io.skep.e2e.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * A page's commands with their output. It uses {@code testing/lib/transcript}, as {@code bin/trial stock-hosts} does.
 */
public final class Transcript {
    private static final String TOOL = System.getProperty("skep.home") + "/testing/lib/transcript";

    private final Path sections;

    /** One command of the page. */
    public record Step(Path directory) {
        public String command() {
            return read("command");
        }

        /** Returns a bash script that answers the command's questions, and continues where the last one ended. */
        public String script() {
            return read("script");
        }

        public void assertExitCode(Shell.Result result) {
            assertThat(result.status())
                    .as("%s%n%s%s", command(), result.out(), result.err())
                    .isEqualTo(Integer.parseInt(read("status")));
        }

        /** Says how an output differs from the page's, or returns the empty string. */
        public String difference(String output) throws IOException {
            Path actual = Files.writeString(directory.resolve("actual"), output);
            Shell.Result result = Shell.run(TOOL, "compare", directory + "/output", actual.toString());
            return result.status() == 0 ? "" : "$ " + command() + "\n" + output + result.err();
        }

        private String read(String name) {
            try {
                return Files.readString(directory.resolve(name)).strip();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    /** Reads a page into a work directory. The release's URL replaces the word {@code URL}. */
    public Transcript(Path page, Path work, String release) {
        sections = work.resolve(page.getFileName() + ".steps");
        Shell.run(TOOL, "split", page.toString(), sections.toString(), release).expect();
    }

    /** Returns the anchors of the headings that have commands. */
    public List<String> anchors() throws IOException {
        return list(sections).stream()
                .map(section -> section.getFileName().toString())
                .toList();
    }

    public List<Step> steps(String anchor) throws IOException {
        return list(sections.resolve(anchor)).stream().map(Step::new).toList();
    }

    private static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.sorted().toList();
        }
    }
}
