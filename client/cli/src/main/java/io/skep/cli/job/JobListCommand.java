package io.skep.cli.job;

import io.skep.apitypes.job.JobDetails;
import io.skep.apitypes.job.JobRoutes;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import io.skep.common.text.HumanDuration;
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

    JobListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView response = daemon.api()
                .json(
                        name == null
                                ? JobRoutes.LIST.at()
                                : JobRoutes.INSPECT.at(JobCommand.resolve(terminal, daemon.api(), name)));
        if (format.isJson()) {
            terminal.printJson(response);
        } else {

            TextTable.lines(
                            name == null
                                    ? jobs(JobRoutes.LIST.response().read(response))
                                    : runs(JobRoutes.INSPECT.response().read(response)))
                    .forEach(terminal.out()::println);
        }
        return CommandLine.ExitCode.OK;
    }

    private static List<List<String>> jobs(JobRoutes.JobList response) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("NAME", "SCHEDULE", "TIME ZONE", "LAST RUN", "STATE", "NEXT RUN"));
        for (JobDetails job : response.jobs()) {
            JobDetails.Run last = job.runs().isEmpty() ? null : job.runs().getFirst();
            rows.add(List.of(
                    job.name(),
                    orNone(job.schedule()),
                    zone(job),
                    last == null ? NONE : time(job, last.startedAt()),
                    last == null ? NONE : JsonEnums.name(last.state()),
                    nextRun(job)));
        }
        return rows;
    }

    private static String nextRun(JobDetails job) {
        if (Boolean.TRUE.equals(job.suspended())) {
            return "suspended";
        }
        return Boolean.TRUE.equals(job.queued()) ? "queued" : time(job, job.nextRunAt());
    }

    private static List<List<String>> runs(JobDetails job) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("RUN", "SCHEDULED", "STARTED", "DURATION", "STATE", "SKIPPED", "ERROR"));
        for (JobDetails.Run run : job.runs()) {
            rows.add(List.of(
                    Long.toString(run.number()),
                    time(job, run.scheduledAt()),
                    time(job, run.startedAt()),
                    duration(run),
                    JsonEnums.name(run.state()),
                    Long.toString(run.skipped()),
                    JsonFields.printable(run.error())));
        }
        return rows;
    }

    private static String zone(JobDetails job) {
        return job.timeZone() != null && ZoneId.getAvailableZoneIds().contains(job.timeZone()) ? job.timeZone() : "UTC";
    }

    private static String time(JobDetails job, @Nullable Instant instant) {
        return instant == null ? NONE : TIME.format(instant.atZone(ZoneId.of(zone(job))));
    }

    static String duration(JobDetails.Run run) {
        if (run.finishedAt() == null) {
            return NONE;
        }
        return HumanDuration.format(Duration.between(run.startedAt(), run.finishedAt()));
    }

    private static String orNone(String text) {
        return text.isEmpty() ? NONE : text;
    }
}
