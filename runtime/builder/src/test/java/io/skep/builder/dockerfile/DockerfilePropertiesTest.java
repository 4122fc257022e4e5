package io.skep.builder.dockerfile;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;

/** Properties of the Dockerfile parser that hold for any input. */
@Tag("parser")
final class DockerfilePropertiesTest {
    private static final List<String> PIECES = List.of(
            "FROM bb",
            "FROM",
            "RUN ",
            "COPY ",
            "ENV ",
            "ONBUILD ",
            "HEALTHCHECK ",
            "--from=",
            "--",
            "<<EOF",
            "<<-",
            "EOF",
            "\n",
            "\n",
            "\n",
            " ",
            "\t",
            "\r\n",
            "\\",
            "\\\n",
            "`",
            "#",
            "# escape=`\n",
            "\"",
            "'",
            "[",
            "]",
            ",",
            "=",
            "$",
            "${",
            "}",
            ":-",
            "a",
            "b",
            "é",
            "\uFEFF",
            "*",
            "?",
            "\0");

    Generator<String> texts() {
        return Generators.of(PIECES).joined(0, 40);
    }

    @Property(tries = 2000)
    void parsesOrRejectsAnyText(@From("texts") String text) {
        try {
            Dockerfile file = Dockerfile.parse(text);
            assertThat(file.stages()).isNotEmpty();
            DockerfileLinter.lint(file, new LintWarnings("experimental=all"));
            for (Stage.Entry entry : file.stages().getFirst().entries()) {
                assertThat(entry.lines().first()).isBetween(1, entry.lines().last());
            }
        } catch (DockerfileException e) {
            assertThat(e.message()).isNotEmpty();
        }
    }

    @Property(tries = 2000)
    void expandsOrRejectsAnyWord(@From("texts") String text) {
        try {
            assertThat(ShellExpansion.expandWord(text, '\\', name -> name.equals("a") ? "value" : null))
                    .isNotNull();
        } catch (IllegalArgumentException e) {
            assertThat(e).hasMessageStartingWith("failed to process");
        }
    }

    /** Line layout does not change the parsed instructions. */
    @Property(tries = 500)
    void ignoresFormatting(Random random) {
        StringBuilder plain = new StringBuilder("FROM bb\n");
        StringBuilder spread = new StringBuilder("from bb\n");
        for (int i = random.nextInt(8); i >= 0; i--) {
            String keyword = List.of("RUN", "ENV", "LABEL", "WORKDIR").get(random.nextInt(4));
            plain.append(keyword);
            spread.append(random.nextBoolean() ? keyword.toLowerCase(java.util.Locale.ROOT) : keyword);
            for (int word = random.nextInt(4); word >= 0; word--) {
                String text = " k" + word + "=" + random.nextInt(100);
                plain.append(text);
                spread.append(
                        switch (random.nextInt(4)) {
                            case 0 -> " \\\n" + text.strip();
                            case 1 -> "\\\r\n# a comment\n" + text;
                            case 2 -> "\\  \n\n" + text;
                            default -> text;
                        });
            }
            plain.append('\n');
            spread.append(random.nextBoolean() ? "\n\n# comment\n" : "  \n");
        }

        assertThat(commands(spread)).isEqualTo(commands(plain));
    }

    private static List<DockerfileCommand> commands(CharSequence text) {
        List<DockerfileCommand> commands = new ArrayList<>();
        Dockerfile.parse(text.toString()).stages().getFirst().entries().forEach(entry -> commands.add(entry.command()));
        return commands;
    }

    Generator<String> patterns() {
        return Generators.of("a", "b", "/", "*", "?", "**/", "[ab]").lists(0, 8).map(parts -> {
            String pattern = String.join("", parts);
            // Three stars do not parse the same as ** followed by *.
            return pattern.replaceAll("\\*{3,}", "**");
        });
    }

    Generator<String> paths() {
        return Generators.of("a", "b", "/").joined(0, 10);
    }

    @Property(tries = 3000)
    void globsMatchLikeEquivalentRegex(@From("patterns") String pattern, @From("paths") String path) {
        String regular = pattern.replaceAll("\\*\\*/?$", "\1")
                .replaceAll("\\*\\*/?", "\2")
                .replace("*", "[^/]*")
                .replace("?", "[^/]")
                .replace("\1", ".*")
                .replace("\2", "(.*/)?");

        assertThat(Glob.ofPath(pattern).matches(path)).isEqualTo(Pattern.matches(regular, path));
    }
}
