package io.skep.api.swarm;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.common.Times;
import io.skep.control.access.CallerPermissions;
import io.skep.control.job.HandledTimes;
import io.skep.control.job.JobRuns;
import io.skep.control.job.JobSchedule;
import io.skep.control.job.Timetable;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CommandResult;
import io.skep.wire.JobRun;
import io.skep.wire.RunJob;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** {@code /skep/jobs}: lists jobs with their runs, and starts runs. A Skep extension. */
public final class JobEndpoints {
    private final ClusterProvider clusterProvider;

    public JobEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add("GET", "/skep/jobs", this::list);
        router.add("GET", "/skep/jobs/{id}", this::inspect);
        router.add("POST", "/skep/jobs/{id}/run", this::run);
    }

    private Reply list(Call call) {
        ClusterState state = clusterProvider.cluster().read();
        List<Service> jobs = state.services().values().stream()
                .filter(TaskStates::isJob)
                .sorted(Comparator.comparing(DisplayFormat::serviceName))
                .toList();
        return Reply.json(JsonOut.object(out -> out.array("Jobs", jobs, (each, job) -> write(each, state, job))));
    }

    private Reply inspect(Call call) {
        ClusterState state = clusterProvider.cluster().read();
        Service job = ObjectLookup.find(state, Kind.SERVICE, call.path("id"));
        if (!TaskStates.isJob(job)) {
            throw new ApiException(
                    400, "service " + DisplayFormat.serviceName(job) + " is not a job; see \"skep job ls\"");
        }
        return Reply.json(JsonOut.object(out -> write(out, state, job)));
    }

    private Reply run(Call call) {
        Service job = ObjectLookup.find(clusterProvider.cluster().read(), Kind.SERVICE, call.path("id"));
        CommandResult result = clusterProvider.execute(command ->
                command.setRunJob(RunJob.newBuilder().setServiceId(job.getId()).setReplace(call.flag("replace"))));
        return Reply.json(JsonOut.object(out -> out.number(
                "Number", result.getService().getJobStatus().getJobIteration().getIndex())));
    }

    private void write(JsonOut out, ClusterState state, Service job) {
        out.text("ID", job.getId());
        out.text("Name", DisplayFormat.serviceName(job));
        out.text("Stack", job.getSpec().getAnnotations().getLabelsOrDefault(CallerPermissions.STACK_LABEL, ""));
        out.text("Mode", job.getSpec().hasGlobalJob() ? "global-job" : "replicated-job");
        JobSchedule schedule = JobSchedule.of(job);
        out.text("Schedule", schedule == null ? "" : schedule.expression());
        if (schedule != null) {
            out.text("TimeZone", schedule.timeZone());
            out.text("Overlap", schedule.overlap().id());
            out.number("TimeoutSeconds", schedule.timeout().toSeconds());
            out.number("History", schedule.history());
            out.flag("Suspended", JobSchedule.isSuspended(job));
            Timetable cron = schedule.cron();
            if (cron != null && !JobSchedule.isSuspended(job)) {
                HandledTimes handled = new HandledTimes(cron, job.getSchedule().getHandledList());
                out.time(
                        "NextRunAt",
                        Times.of(handled.next(clusterProvider.cluster().now())));
            }
            out.flag("Queued", job.getSchedule().hasQueued());
        }
        Map<Long, List<Task>> tasks = state.tasksOfService(job.getId()).stream()
                .sorted(Comparator.comparing(TaskStates::createdAt).thenComparing(DisplayFormat::name))
                .collect(Collectors.groupingBy(task -> task.getJobIteration().getIndex()));
        out.array("Runs", JobRuns.of(state, job).reversed(), (each, run) -> {
            writeRun(each, job, run);
            each.array("Tasks", tasks.getOrDefault(run.getNumber(), List.of()), JobEndpoints::writeTask);
        });
    }

    private static void writeRun(JsonOut out, Service job, JobRun run) {
        out.number("Number", run.getNumber());
        out.text("Trigger", run.hasScheduledAt() ? "schedule" : job.hasSchedule() ? "manual" : "deploy");
        if (run.hasScheduledAt()) {
            out.time("ScheduledAt", run.getScheduledAt());
        }
        out.text("State", words(run.getState()));
        out.time("StartedAt", run.getStartedAt());
        if (run.hasFinishedAt()) {
            out.time("FinishedAt", run.getFinishedAt());
        }
        out.number("Skipped", run.getSkipped());
        out.text("Error", run.getError());
    }

    private static void writeTask(JsonOut out, Task task) {
        out.text("ID", task.getId());
        out.text("Name", DisplayFormat.name(task));
        out.text("NodeID", task.getNodeId());
        out.text("State", words(task.getStatus().getState()));
    }

    private static String words(Enum<?> state) {
        return state.name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
}
