package io.skep.cli.status;

import io.skep.apitypes.usage.UsageReport;
import io.skep.apitypes.usage.UsageRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.LocalTerminal;
import io.skep.cli.command.OutputFormat;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** {@code skep top}: live CPU and memory by node and service. */
@Command(
        name = "top",
        description = {
            "Show live CPU and memory usage by node and service.",
            "On a terminal it refreshes until Ctrl-C; otherwise it prints one sample."
        },
        footer = "skep top --sort memory",
        mixinStandardHelpOptions = true)
public final class TopCommand implements Callable<Integer> {

    private static final String HOME = "\033[H";
    private static final String CLEAR_BELOW = "\033[J";

    /** Passes control characters through, so that the screen can be redrawn. */
    private final CommandContext raw;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(
            names = "--sort",
            paramLabel = "COLUMN",
            converter = OrderConverter.class,
            description = "Sort by cpu, memory or name (default: cpu)")
    private UsageTables.Order order = UsageTables.Order.CPU;

    @Option(
            names = "--interval",
            paramLabel = "DURATION",
            converter = IntervalConverter.class,
            description = "Time between refreshes (default: 2s)")
    private Duration interval = Duration.ofSeconds(2);

    @Option(names = "--no-stream", description = "Print one sample with all rows, and exit")
    private boolean noStream;

    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            converter = OutputFormat.Converter.class,
            description = "Output format: text, or json for one sample that includes tasks (default: text)")
    private OutputFormat format = OutputFormat.TEXT;

    static final class OrderConverter implements ITypeConverter<UsageTables.Order> {
        @Override
        public UsageTables.Order convert(String text) {
            try {
                return UsageTables.Order.valueOf(text.toUpperCase(Locale.ROOT));
            } catch (IllegalArgumentException _) {
                throw new TypeConversionException("expected cpu, memory or name");
            }
        }
    }

    static final class IntervalConverter implements ITypeConverter<Duration> {
        @Override
        public Duration convert(String text) {
            Duration interval = new DurationConverter().convert(text);
            if (interval.isZero()) {
                throw new TypeConversionException("expected at least 1s");
            }
            return interval;
        }
    }

    public TopCommand(CommandContext raw) {
        this.raw = raw;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        PrintWriter out = raw.escaping().out();
        if (format == OutputFormat.JSON) {
            raw.escaping()
                    .printJson(daemon.api().json(UsageRoutes.CURRENT.at().withQuery(new UsageReport.Query(true))));
        } else if (noStream || !CommandContext.hasTerminal()) {
            new UsageTables(daemon.api().call(UsageRoutes.CURRENT.at()), order)
                    .lines(Integer.MAX_VALUE)
                    .forEach(out::println);
        } else {
            refresh(daemon.api().call(UsageRoutes.CURRENT.at()));
        }
        return CommandLine.ExitCode.OK;
    }

    /** Redraws until interrupted. Failed requests are retried, because the manager may be restarting. */
    private void refresh(UsageReport first) throws InterruptedException {
        UsageReport usage = first;
        String failure = "";
        while (true) {
            LocalTerminal.Size size = LocalTerminal.size().orElse(new LocalTerminal.Size(24, 120));
            List<String> lines = failure.isEmpty()
                    ? new UsageTables(usage, order).lines(size.rows() - 1)
                    : List.of("retrying: " + failure);
            StringBuilder screen = new StringBuilder(HOME + CLEAR_BELOW);
            lines.forEach(line -> screen.append(line, 0, Math.min(line.length(), size.columns()))
                    .append('\n'));
            raw.out().print(screen);
            raw.out().flush();
            Thread.sleep(interval);
            try {
                usage = daemon.api().call(UsageRoutes.CURRENT.at());
                failure = "";
            } catch (IOException e) {
                failure = JsonFields.printable(e.getMessage());
            }
        }
    }
}
