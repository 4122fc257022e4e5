package io.skep.cli.logs;

import io.skep.apitypes.log.LogSearchQuery;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The options that {@code skep logs} and {@code skep compose logs} share. */
public final class LogsOptions {
    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = {"-f", "--follow"},
            description = "Keep printing new lines, also of tasks that start later")
    boolean follow;

    @Option(
            names = {"-n", "--tail"},
            paramLabel = "LINES",
            description = "Number of matching lines from the end, for each replica (default: all)")
    String tail = "all";

    @Option(
            names = "--since",
            paramLabel = "TIME",
            converter = LogTimeConverter.class,
            description = "Start at an age such as 3d or 10m, a local day or time, or 2026-03-01T03:00:00Z")
    @Nullable
    Instant since;

    @Option(
            names = "--until",
            paramLabel = "TIME",
            converter = LogTimeConverter.class,
            description = "End at an age or time")
    @Nullable
    Instant until;

    @Option(names = "--index", paramLabel = "NUMBER", description = "Print only this replica of the service")
    @Nullable
    Integer index;

    @Option(
            names = {"-t", "--timestamps"},
            description = "Show timestamps")
    boolean timestamps;

    @Option(names = "--no-log-prefix", description = "Omit the task's name before each line")
    boolean noPrefix;

    @Option(names = "--no-color", description = "Print no colors")
    boolean noColor;

    /** Returns the options for following the lines from a time on. */
    public static LogsOptions following(@Nullable Instant since, boolean prefixes, boolean timestamps) {
        LogsOptions options = new LogsOptions();
        options.follow = true;
        options.since = since;
        options.noPrefix = !prefixes;
        options.timestamps = timestamps;
        return options;
    }

    /** Rejects options that contradict each other or the names. */
    public void check(List<String> names) {
        if (!tail.matches("all|-1|[0-9]{1,18}")) {
            throw usage("invalid --tail \"" + tail + "\": expected a number of lines, or all");
        }
        if (index != null && (index < 1 || names.size() != 1)) {
            throw usage("--index needs exactly one service, and a number from 1");
        }
        if (since != null && until != null && since.isAfter(until)) {
            throw usage("--since is later than --until");
        }
    }

    private ParameterException usage(String message) {
        return new ParameterException(spec.commandLine(), message);
    }

    LogSearchQuery query(@Nullable String stack, List<String> texts, boolean ignoreCase, String node) {
        return new LogSearchQuery(
                follow,
                ignoreCase,
                tail.equals("-1") ? "all" : tail,
                Objects.toString(stack, ""),
                Objects.toString(since, ""),
                Objects.toString(until, ""),
                texts,
                node);
    }

    /** Returns the query for {@code GET /containers/ID/logs}. */
    String containerQuery() {
        return "?stdout=1&stderr=1&follow=" + follow + "&timestamps=" + timestamps + "&tail=" + tail
                + (since == null ? "" : "&since=" + since.getEpochSecond())
                + (until == null ? "" : "&until=" + until.getEpochSecond());
    }
}
