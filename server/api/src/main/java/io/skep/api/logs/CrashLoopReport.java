package io.skep.api.logs;

import io.skep.apitypes.log.CrashLoopFailures;
import io.skep.apitypes.log.LogCalls;
import io.skep.common.Times;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.TaskStates;
import io.skep.control.project.Project;
import io.skep.control.status.explain.ProjectHealth;
import io.skep.engine.log.CrashLoops;
import io.skep.engine.record.LogQuery;
import io.skep.engine.record.LogSeries;
import io.skep.engine.record.TaskRun;
import io.skep.engine.record.TaskRuns;
import io.skep.manager.ClusterAccess;
import io.skep.operations.NodeRequests;
import io.skep.operations.ParallelCalls;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.ProjectContainer;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;

/** Finds the first and the last failure of a crash loop in the nodes' archives, which outlast the task history. */
final class CrashLoopReport {
    private static final Duration TIMEOUT = Duration.ofSeconds(3);
    private static final int LINES = 10;

    private final ClusterAccess cluster;
    private final LogAccess access;
    private final Set<String> warnings = new ConcurrentSkipListSet<>();

    CrashLoopReport(ClusterAccess cluster, LogAccess access) {
        this.cluster = cluster;
        this.access = access;
    }

    /** Describes the slot of these tasks that failed last, unless it has recovered; then no node is asked. */
    CrashLoopFailures describe(Collection<Task> tasks) throws InterruptedException {
        Optional<Task> failed = tasks.stream()
                .filter(task -> task.getStatus().getState() == TaskState.FAILED
                        && tasks.stream().noneMatch(other -> supersedes(other, task)))
                .max(Comparator.comparing(TaskStates::statusTime));
        Map<TaskRun, Node> runs = failed.isEmpty() ? Map.of() : runs(failed.get());
        List<TaskRun> loop = CrashLoops.latest(runs.keySet());
        List<TaskRun> ends = loop.size() <= 1 ? loop : List.of(loop.getFirst(), loop.getLast());
        var lines = ParallelCalls.each(
                ends, run -> lastLines(run.getTaskId(), Objects.requireNonNull(runs.get(run))), TIMEOUT);
        return new CrashLoopFailures(
                ends.stream()
                        .map(run -> new CrashLoopFailures.Failure(
                                run.getTaskId(),
                                DisplayFormat.name(failed.orElseThrow()),
                                access.nameOf(Objects.requireNonNull(runs.get(run))),
                                Times.of(run.getFinishedAt()),
                                run.getFailure(),
                                lines.get(ends.indexOf(run)).value().orElse(List.of())))
                        .toList(),
                List.copyOf(warnings));
    }

    /** Describes the container of a project that began to fail first. The others may fail because of it. */
    CrashLoopFailures describe(Project project) throws InterruptedException {
        List<ProjectContainer> first = project.containers().stream()
                .filter(ProjectHealth::isFailing)
                .min(Comparator.comparing(container -> Times.of(container.getSince())))
                .stream()
                .toList();
        return new CrashLoopFailures(
                ParallelCalls.each(first, container -> lastLines(container.getId(), project.node()), TIMEOUT).stream()
                        .map(lines -> new CrashLoopFailures.Failure(
                                lines.target().getId(),
                                lines.target().getName(),
                                access.nameOf(project.node()),
                                Times.of(lines.target().getSince()),
                                lines.target().getCause().isEmpty()
                                        ? "its health check fails"
                                        : lines.target().getCause(),
                                lines.value().orElse(List.of())))
                        .toList(),
                List.copyOf(warnings));
    }

    private boolean supersedes(Task later, Task failed) {
        if (!TaskStates.createdAt(later).isAfter(TaskStates.createdAt(failed))
                || !DisplayFormat.name(later).equals(DisplayFormat.name(failed))) {
            return false;
        }
        return switch (later.getStatus().getState()) {
            case COMPLETE -> true;
            case RUNNING ->
                !TaskStates.sameVersion(later, failed)
                        || TaskStates.createdAt(later).plus(CrashLoops.STABLE).isBefore(cluster.now());
            default -> false;
        };
    }

    /** Returns the tasks of a failed task's slot and version, with their nodes. */
    private Map<TaskRun, Node> runs(Task failed) throws InterruptedException {
        LogSeries series = BrokeredLogs.seriesOf(failed);
        List<Node> nodes = cluster.localState().nodes().values().stream()
                .filter(node -> NodeCapabilities.isSkep(node) && access.allows(series, node))
                .toList();
        var answers = ParallelCalls.each(
                nodes,
                node -> TaskRuns.parseFrom(NodeRequests.send(
                        cluster, node, "POST", LogCalls.RUNS.at().uri(), series.toByteString())),
                TIMEOUT);
        Map<TaskRun, Node> runs = new HashMap<>();
        for (var answer : answers) {
            if (answer.value().isEmpty()) {
                warnings.add(access.incomplete(answer.target(), "it did not answer"));
            }
            for (TaskRun run :
                    answer.value().orElse(TaskRuns.getDefaultInstance()).getRunsList()) {
                if (run.getSpecVersion() == failed.getSpecVersion().getIndex()) {
                    runs.put(run, answer.target());
                }
            }
        }
        return runs;
    }

    private List<String> lastLines(String taskId, Node node) throws InterruptedException {
        List<String> lines = new ArrayList<>();
        try (NodeLogStream stream = new NodeLogStream(node, reason -> warnings.add(access.incomplete(node, reason)))) {
            stream.open(
                    cluster,
                    LogQuery.newBuilder().addNames(taskId).setTail(LINES).build());
            stream.count((_, _, _) -> {});
            for (FoundLine line = stream.next(); line != null && lines.size() < LINES; line = stream.next()) {
                lines.add(line.text().toStringUtf8().stripTrailing());
            }
        }
        return lines;
    }
}
