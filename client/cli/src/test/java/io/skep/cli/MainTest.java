package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.cli.command.CommandContext;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class MainTest {
    private static final Path HOME = Path.of("../..");
    private static final Pattern MENTION = Pattern.compile("`(?:bin/)?skep ([^`]+)`");

    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();
    private final CommandContext terminal = new CommandContext(
            new PrintWriter(out), new PrintWriter(err), Map.of(), InstantSource.system(), _ -> new char[0]);

    @Test
    void controlCharactersAreEscapedInOutputAndErrors(@TempDir Path directory) throws Exception {
        String name = "a\u009b" + Character.toString(0x202e);
        Path file = Files.writeString(directory.resolve("daemon.json"), "{\"labels\": [\"x=" + name + "\"]}");

        assertThat(Main.run(terminal, "daemon", "config", "--config-file=" + file))
                .isZero();
        assertThat(Main.run(terminal, name)).isEqualTo(2);

        assertThat(out.toString()).contains("x=a\\u009b\\u202e").doesNotContain("\u009b");
        assertThat(err.toString()).contains("a\\u009b\\u202e").doesNotContain("\u009b");
    }

    @Test
    void everySubcommandHasATestThroughTheRealBinary() throws IOException {
        // ManualTest runs these pages, and LocalClusterTest the two commands that create a cluster of their own.
        StringBuilder pages = new StringBuilder();
        try (Stream<Path> files = Files.list(HOME.resolve("testing/e2e/src/test/data/manual/subcommands"))) {
            for (Path file : files.toList()) {
                pages.append(Files.readString(file));
            }
        }
        assertThat(pages).doesNotContain("<!-- not run");
        List<String> subcommands = leaves(Main.commandLine(terminal)).toList();

        assertThat(subcommands).contains("skep access check", "skep why");
        assertThat(subcommands)
                .as("subcommands without a test in manual/subcommands")
                .filteredOn(subcommand -> !Pattern.compile("(?m)^    " + subcommand + "( |$)")
                        .matcher(pages)
                        .find())
                .containsExactly("skep up", "skep down");
    }

    private static Stream<String> leaves(CommandLine command) {
        return command.getSubcommands().isEmpty()
                ? Stream.of(command.getCommandSpec().qualifiedName())
                : command.getSubcommands().values().stream().flatMap(MainTest::leaves);
    }

    /** ManualTest runs code blocks; the commands in running text have placeholders, so only their names are checked. */
    @Test
    void theManualsTextNamesOnlySubcommandsAndOptionsThatExist() throws IOException {
        List<String> mentions = new ArrayList<>();
        try (Stream<Path> docs = Files.walk(HOME.resolve("docs"))) {
            for (Path page : Stream.concat(Stream.of(HOME.resolve("README.md")), docs)
                    .filter(file -> file.toString().endsWith(".md"))
                    .toList()) {
                MENTION.matcher(Files.readString(page)).results().forEach(span -> mentions.add(span.group(1)));
            }
        }
        CommandLine skep = Main.commandLine(terminal);

        assertThat(mentions)
                .isNotEmpty()
                .filteredOn(mention -> !exists(skep, mention))
                .isEmpty();
    }

    private static boolean exists(CommandLine skep, String arguments) {
        CommandLine command = skep;
        for (String word : arguments.split("\\s+", -1)) {
            if (word.startsWith("-") && !word.equals("-")) {
                if (command.getCommandSpec().findOption(word.split("=", 2)[0]) == null
                        && !command.isUnmatchedArgumentsAllowed()) {
                    return false;
                }
            } else if (!command.getSubcommands().isEmpty() && word.matches("[a-z-]+")) {
                command = command.getSubcommands().get(word);
                if (command == null) {
                    return false;
                }
            }
        }
        return true;
    }
}
