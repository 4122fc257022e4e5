package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.cli.command.CommandContext;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Help.Ansi;

/** Generates docs/reference/cli.md from the picocli model, and fails if the committed page differs. */
class CliReferenceTest {
    private static final Path PAGE = Path.of("../../docs/reference/cli.md");
    private static final int WIDTH = 110;
    private static final String INTRODUCTION = """
            # CLI

            `skep` covers what the `docker` CLI does not. It exits with 0 on success, 1 for a failure or a failed check, and 2 for invalid usage.
            For the daemon's flags, see [daemon.json](daemon-json.md).

            `--context` and `--host` select the daemon, before or after any subcommand; the last value wins. Commands that work on local files or
            over ssh reject them. After `doctor` (without `--bundle`), `daemon config` and `certs client`, `--host` is that command's own option, and so is `-c` after
            `stack deploy`, `stack diff` and `stack config`.

            Listings and reports take `--format json`, with the same exit codes as for text. `recover`, `node rebalance` and `rotate` take it
            with `--dry-run`.

            `CliReferenceTest` generates this page from the commands' help texts.
            """;

    @Test
    void committedPageIsUpToDate() throws IOException {
        PrintWriter unused = new PrintWriter(Writer.nullWriter());
        CommandLine skep = Main.commandLine(
                        new CommandContext(unused, unused, Map.of(), InstantSource.system(), _ -> new char[0]))
                .setUsageHelpAutoWidth(false)
                .setUsageHelpWidth(WIDTH);
        StringBuilder page = new StringBuilder(INTRODUCTION);
        describe(skep, page);
        Path generated = Files.createDirectories(Path.of("target")).resolve(PAGE.getFileName());
        Files.writeString(generated, page);

        assertThat(PAGE)
                .as(
                        "to update the page: cp %s %s",
                        generated.toAbsolutePath(), PAGE.toAbsolutePath().normalize())
                .hasSameTextualContentAs(generated);
    }

    private static void describe(CommandLine command, StringBuilder page) {
        String name = command.getCommandSpec().qualifiedName();
        boolean nested = command.getParent() != null && command.getParent().getParent() != null;
        page.append(nested ? "\n### " : "\n## ").append(name).append("\n\n```text\n");
        command.getUsageMessage(Ansi.OFF)
                .lines()
                .forEach(line -> page.append(line.stripTrailing()).append('\n'));
        page.append("```\n");
        new TreeMap<>(command.getSubcommands())
                .values().stream()
                        .filter(subcommand ->
                                !subcommand.getCommandSpec().usageMessage().hidden())
                        .forEach(subcommand -> describe(subcommand, page));
    }
}
