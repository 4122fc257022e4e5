package io.skep.cli.job;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.HumanDuration;
import io.skep.common.JsonView;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep job ls}: lists jobs, or the runs of one. */
@Command(
        name = "ls",
        description = {"List jobs, or the kept runs of one job.", "Times are in each job's time zone."},
        footer = {"skep job ls", "skep job ls report"},
        mixinStandardHelpOptions = true)
final class JobListCommand implements Callable<Integer> {
    private static final String NONE = "-";
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm:ss", Locale.ROOT);

    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(arity = "0..1", paramLabel = "JOB", description = "Name or ID of a job")
    private @Nullable String name;

    @Option(names = "--json", hidden = true, description = "Former spelling of --format json")
    private boolean json;

    JobListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView response = daemon.api().get(name == null ? JobCommand.PATH : JobCommand.path(name));
        if (json || format.isJson()) {
            terminal.printJson(response);
        } else {

            TextTable.lines(name == null ? jobs(response) : runs(response)).forEach(terminal.out()::println);
        }
        return CommandLine.ExitCode.OK;
    }

    private static List<List<String>> jobs(JsonView response) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("NAME", "SCHEDULE", "TIME ZONE", "LAST RUN", "STATE", "NEXT RUN"));
        for (JsonView job : response.list("Jobs")) {
            JsonView last = job.list("Runs").stream().findFirst().orElse(new JsonView(null));
            rows.add(List.of(
                    job.text("Name"),
                    orNone(job.text("Schedule")),
                    zone(job),
                    time(job, last.text("StartedAt")),
                    orNone(last.text("State")),
                    nextRun(job)));
        }
        return rows;
    }

    private static String nextRun(JsonView job) {
        if (job.flag("Suspended")) {
            return "suspended";
        }
        return job.flag("Queued") ? "queued" : time(job, job.text("NextRunAt"));
    }

    private static List<List<String>> runs(JsonView job) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("RUN", "SCHEDULED", "STARTED", "DURATION", "STATE", "SKIPPED", "ERROR"));
        for (JsonView run : job.list("Runs")) {
            rows.add(List.of(
                    Long.toString(run.number("Number")),
                    time(job, run.text("ScheduledAt")),
                    time(job, run.text("StartedAt")),
                    duration(run),
                    run.text("State"),
                    Long.toString(run.number("Skipped")),
                    JsonFields.printable(run.text("Error"))));
        }
        return rows;
    }

    private static String zone(JsonView job) {
        return ZoneId.getAvailableZoneIds().contains(job.text("TimeZone")) ? job.text("TimeZone") : "UTC";
    }

    private static String time(JsonView job, String instant) {
        return instant.isEmpty() ? NONE : TIME.format(Instant.parse(instant).atZone(ZoneId.of(zone(job))));
    }

    static String duration(JsonView run) {
        if (run.text("FinishedAt").isEmpty()) {
            return NONE;
        }
        return HumanDuration.format(
                Duration.between(Instant.parse(run.text("StartedAt")), Instant.parse(run.text("FinishedAt"))));
    }

    private static String orNone(String text) {
        return text.isEmpty() ? NONE : text;
    }
}
