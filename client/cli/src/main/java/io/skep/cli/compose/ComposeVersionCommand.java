package io.skep.cli.compose;

import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code skep compose version}. Install scripts compare the number with a minimum, so it is that of Compose. */
@Command(
        name = "version",
        description = "Show the version of Docker Compose whose commands Skep follows.",
        footer = "skep compose version --short")
final class ComposeVersionCommand extends ComposeVerb {
    private static final String FOLLOWED = "5.5.1";

    enum Format {
        PRETTY,
        JSON
    }

    private final String client;

    @Option(
            names = {"-f", "--format"},
            paramLabel = "FORMAT",
            description = "Output format: pretty (default) or json")
    private Format format = Format.PRETTY;

    @Option(names = "--short", description = "Print only the number")
    private boolean numberOnly;

    ComposeVersionCommand(String client) {
        this.client = client;
    }

    static String describe(String client, boolean numberOnly) {
        return numberOnly ? FOLLOWED : "Skep Compose version v" + FOLLOWED + " (compatible; " + client + ")";
    }

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    boolean concernsStack() {
        return false;
    }

    @Override
    int run(ComposeSession session) {
        if (format == Format.JSON && !numberOnly) {
            session.terminal().printJson(Map.of("version", "v" + FOLLOWED));
        } else {
            session.terminal().out().println(describe(client, numberOnly));
        }
        return 0;
    }
}
