package io.skep.api.swarm;

import io.skep.api.http.Router;
import io.skep.api.json.EnumNames;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.job.JobDetails;
import io.skep.apitypes.job.JobDetails.RunState;
import io.skep.apitypes.job.JobRoutes;
import io.skep.common.Times;
import io.skep.common.label.StackLabels;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.HandledTimes;
import io.skep.control.service.job.JobRuns;
import io.skep.control.service.job.JobSchedule;
import io.skep.control.service.job.Timetable;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CommandResult;
import io.skep.wire.JobRun;
import io.skep.wire.RunJob;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** {@code /skep/jobs}: lists jobs with their runs, and starts runs. A Skep extension. */
public final class JobEndpoints {
    private final ClusterProvider clusterProvider;

    public JobEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(JobRoutes.LIST, _ -> list());
        router.add(JobRoutes.INSPECT, call -> inspect(call.path("id")));
        router.add(JobRoutes.RUN, call -> run(call.path("id"), call.query().replace()));
    }

    private JobRoutes.JobList list() {
        ClusterState state = clusterProvider.cluster().read();
        List<Service> jobs = state.services().values().stream()
                .filter(TaskStates::isJob)
                .sorted(Comparator.comparing(DisplayFormat::serviceName))
                .toList();
        return new JobRoutes.JobList(
                jobs.stream().map(job -> describe(state, job)).toList());
    }

    private JobDetails inspect(String id) {
        ClusterState state = clusterProvider.cluster().read();
        Service job = ObjectLookup.find(state, Kind.SERVICE, id);
        if (!TaskStates.isJob(job)) {
            throw new ApiException(
                    400, "service " + DisplayFormat.serviceName(job) + " is not a job; see \"skep job ls\"");
        }
        return describe(state, job);
    }

    private JobRoutes.StartedRun run(String id, boolean replace) {
        Service job = ObjectLookup.find(clusterProvider.cluster().read(), Kind.SERVICE, id);
        CommandResult result = clusterProvider.execute(command ->
                command.setRunJob(RunJob.newBuilder().setServiceId(job.getId()).setReplace(replace)));
        return new JobRoutes.StartedRun(
                result.getService().getJobStatus().getJobIteration().getIndex());
    }

    private JobDetails describe(ClusterState state, Service job) {
        JobSchedule schedule = JobSchedule.of(job);
        Map<Long, List<Task>> tasks = state.tasksOfService(job.getId()).stream()
                .sorted(Comparator.comparing(TaskStates::createdAt).thenComparing(DisplayFormat::name))
                .collect(Collectors.groupingBy(task -> task.getJobIteration().getIndex()));
        return new JobDetails(
                job.getId(),
                DisplayFormat.serviceName(job),
                job.getSpec().getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, ""),
                job.getSpec().hasGlobalJob() ? "global-job" : "replicated-job",
                schedule == null ? "" : schedule.expression(),
                schedule == null ? null : schedule.timeZone(),
                schedule == null ? null : schedule.overlap().id(),
                schedule == null ? null : schedule.timeout().toSeconds(),
                schedule == null ? null : schedule.history(),
                schedule == null ? null : JobSchedule.isSuspended(job),
                schedule == null ? null : nextRun(job, schedule.cron()),
                schedule == null ? null : job.getSchedule().hasQueued(),
                JobRuns.of(state, job).reversed().stream()
                        .map(run -> describeRun(job, run, tasks.getOrDefault(run.getNumber(), List.of())))
                        .toList());
    }

    private @Nullable Instant nextRun(Service job, @Nullable Timetable cron) {
        return cron == null || JobSchedule.isSuspended(job)
                ? null
                : new HandledTimes(cron, job.getSchedule().getHandledList())
                        .next(clusterProvider.cluster().now());
    }

    private static JobDetails.Run describeRun(Service job, JobRun run, List<Task> tasks) {
        RunState state = switch (run.getState()) {
            case RUNNING -> RunState.RUNNING;
            case SUCCEEDED -> RunState.SUCCEEDED;
            case FAILED -> RunState.FAILED;
            case TIMED_OUT -> RunState.TIMED_OUT;
            case REPLACED -> RunState.REPLACED;
            case UNRECOGNIZED -> RunState.UNKNOWN;
        };
        return new JobDetails.Run(
                run.getNumber(),
                run.hasScheduledAt() ? "schedule" : job.hasSchedule() ? "manual" : "deploy",
                run.hasScheduledAt() ? Times.of(run.getScheduledAt()) : null,
                state,
                Times.of(run.getStartedAt()),
                run.hasFinishedAt() ? Times.of(run.getFinishedAt()) : null,
                run.getSkipped(),
                run.getError(),
                tasks.stream().map(JobEndpoints::describeTask).toList());
    }

    private static JobDetails.RunTask describeTask(Task task) {
        return new JobDetails.RunTask(
                task.getId(),
                DisplayFormat.name(task),
                task.getNodeId(),
                EnumNames.lower(task.getStatus().getState()));
    }
}
