package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Skep's client installs without the docker CLI, so a text that needs that CLI has to say so. */
class DockerCommandsTest {
    /** The docker commands for which skep has its own. */
    private static final Pattern REPLACED = Pattern.compile(
            "\\bdocker (service (logs|ls|ps|rm|rollback|scale|update)|node (ls|ps|rm|update|promote|demote)"
                    + "|(secret|config|network) (create|rm)|stack (ps|rm)|(image|system) prune|swarm|info|login|exec|logs|cp)\\b");

    private static final Pattern EXAMPLE =
            Pattern.compile("^( {4,}|\\$ |.*[^`] \\| )?(\\$ )?docker (?!context|or )[a-z]");
    private static final Pattern SAYS_SO = Pattern.compile("docker`?\\s+CLI|Docker\\s+Engine");

    /** These repeat Docker's own messages, or address a host that runs Docker. */
    private static final Pattern SOURCES_ABOUT_DOCKER = Pattern.compile(
            ".*/(adopt/.*|(SwarmErrors|ClusterProvider|RegistryFailures|RegistryTransport|ConfigKey|DockerPresence)\\.java)");

    private static final Set<String> PAGES_ABOUT_DOCKER = Set.of("migrating-from-swarm.md");

    @Test
    void hintsNameCommandsOfSkep() {
        List<String> found = new ArrayList<>();
        List<Path> sources = Checkout.modules().stream()
                .filter(module -> !module.startsWith("testing/"))
                .flatMap(module -> Stream.of(".java", ".js", ".txt")
                        .flatMap(
                                suffix -> Checkout.files(Checkout.ROOT.resolve(module + "/src/main"), suffix).stream()))
                .filter(file -> !SOURCES_ABOUT_DOCKER.matcher(file.toString()).matches())
                .toList();
        for (Path source : sources) {
            List<String> lines = Checkout.read(source).lines().toList();
            for (int i = 0; i < lines.size(); i++) {
                String line = lines.get(i).strip();
                if (REPLACED.matcher(line).find()
                        && !line.matches("(/?\\*|//|#).*")
                        && !SAYS_SO.matcher(String.join("\n", lines.subList(Math.max(0, i - 2), i + 1)))
                                .find()) {
                    found.add(source.getFileName() + ": " + line);
                }
            }
        }
        assertThat(sources).isNotEmpty();
        assertThat(found)
                .as("name a skep command, or say \"docker CLI\" or \"Docker Engine\"")
                .isEmpty();
    }

    @Test
    void userPagesNameCommandsOfSkep() {
        List<String> found = new ArrayList<>();
        List<Path> pages = Stream.of("getting-started", "guides", "operations")
                .flatMap(part -> Checkout.files(Checkout.ROOT.resolve("docs/" + part), ".md").stream())
                .filter(page -> !PAGES_ABOUT_DOCKER.contains(page.getFileName().toString()))
                .toList();
        for (Path page : pages) {
            for (String section :
                    Checkout.read(page).replaceAll("<!--.*-->", "").split("\n##", -1)) {
                if (!section.matches("(?s).*docker`?\\s+CLI.*")) {
                    section.lines()
                            .filter(line -> REPLACED.matcher(line).find()
                                    || EXAMPLE.matcher(line).find())
                            .filter(line -> !SAYS_SO.matcher(line).find())
                            .forEach(line -> found.add(page.getFileName() + ": " + line.strip()));
                }
            }
        }
        assertThat(pages).isNotEmpty();
        assertThat(found)
                .as("name a skep command, or say \"docker CLI\" in that section")
                .isEmpty();
    }
}
