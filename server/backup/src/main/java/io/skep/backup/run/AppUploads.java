package io.skep.backup.run;

import io.skep.backup.app.NodeApp;
import io.skep.backup.content.BackupWarnings;
import io.skep.backup.restic.ResticDirectories;
import io.skep.common.container.SavedApps;
import io.skep.control.model.CommandException;
import io.skep.control.model.Nodes;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupGroup;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackupOrder;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * The part of a {@link BackupRun} that saves the nodes' apps, two at a time. One that takes long, in a dump command or
 * in a first upload, continues beside the others. For use by one thread.
 */
final class AppUploads {
    private final BackupCluster cluster;
    private final NodeBackups nodes;
    private final List<NodeApp> waiting = new ArrayList<>();
    private final Map<NodeApp, Future<NodeBackups.Uploaded>> running = new LinkedHashMap<>();
    private final List<NodeBackups.Uploaded> uploaded = new ArrayList<>();
    /** Those whose large data follows. */
    private final List<NodeApp> deferred = new ArrayList<>();

    private final List<BackupRunner.Result> results;
    private final List<String> warnings;

    /** Adds to the results and the warnings of a run. */
    AppUploads(
            BackupCluster cluster,
            ResticDirectories directories,
            List<BackupRunner.Result> results,
            List<String> warnings) {
        this.cluster = cluster;
        this.nodes = new NodeBackups(cluster, directories);
        this.results = results;
        this.warnings = warnings;
    }

    /** Queues some apps. A node's own data stands for all its apps, which it then names. */
    void add(List<NodeApp> selected) throws InterruptedException {
        for (Node node : selected.stream().map(NodeApp::node).distinct().toList()) {
            NodeApp host = new NodeApp(node, SavedApps.NODE);
            try {
                waiting.addAll(
                        selected.contains(host)
                                ? nodes.apps(node)
                                : selected.stream()
                                        .filter(app -> app.node().equals(node))
                                        .toList());
            } catch (IOException e) {
                for (NodeApp app : selected.stream()
                        .filter(each -> each.node().equals(node))
                        .toList()) {
                    if (app.equals(host) && isSavedAndDown(host)) {
                        warnings.add(host.title() + ": " + e.getMessage() + ", so its last backup stays");
                        continue;
                    }
                    try {
                        nodes.recordFailure(nodes.start(app), String.valueOf(e.getMessage()));
                        fail(app, e);
                    } catch (CommandException refusal) {
                        fail(app, refusal);
                    }
                }
            }
        }
    }

    /** Its apps fail by themselves, and a node without any may stay off. */
    private boolean isSavedAndDown(NodeApp host) {
        ClusterState state = cluster.localState();
        return !Nodes.isReady(state, host.node().getId())
                && host.record(state)
                        .filter(record -> record.getOutcome().hasSucceededAt())
                        .isPresent();
    }

    /** Takes the apps on a node that share their moment with the volumes of some stacks out of the queue. */
    List<NodeApp> take(String nodeId, List<String> stacks) {
        List<NodeApp> found = waiting.stream()
                .filter(app -> app.node().getId().equals(nodeId)
                        && stacks.stream().map(SavedApps::ofStack).anyMatch(app.name()::equals))
                .toList();
        waiting.removeAll(found);
        return found;
    }

    void start(NodeApp app, BackupGroup group) {
        start(app, ProjectBackupOrder.newBuilder().setGroup(group).setSmallFirst(true));
    }

    private void start(NodeApp app, ProjectBackupOrder.Builder order) {
        FutureTask<NodeBackups.Uploaded> job = new FutureTask<>(() -> nodes.upload(app, order));
        running.put(app, job);
        Thread.ofVirtual().name("backup-app").start(job);
    }

    /** Saves all but the large new data, and completes the backups of the apps that are done by then. */
    void saveSmall(Duration patience) throws InterruptedException {
        for (NodeApp app : List.copyOf(running.keySet())) {
            await(app, patience);
        }
        NodeApp ahead = null;
        while (!waiting.isEmpty()) {
            NodeApp app = waiting.removeFirst();
            // First backups go alone, or two apps would each upload the image that they share.
            boolean alone = app.record(cluster.localState())
                    .filter(record -> record.getOutcome().hasSucceededAt())
                    .isEmpty();
            start(app, BackupGroup.getDefaultInstance());
            if (ahead != null) {
                await(ahead, patience);
            }
            ahead = alone || waiting.isEmpty() ? null : app;
            if (ahead == null) {
                await(app, patience);
            }
        }
        complete();
    }

    /** Returns whether there was anything left to save. */
    boolean saveRest() throws InterruptedException {
        boolean any = !running.isEmpty() || !deferred.isEmpty();
        while (!running.isEmpty() || !deferred.isEmpty()) {
            if (running.isEmpty()) {
                start(deferred.removeFirst(), ProjectBackupOrder.newBuilder());
            }
            await(running.keySet().iterator().next(), Duration.ofNanos(Long.MAX_VALUE));
            complete();
        }
        return any;
    }

    private void await(NodeApp app, Duration patience) throws InterruptedException {
        Future<NodeBackups.Uploaded> job = Objects.requireNonNull(running.get(app));
        try {
            uploaded.add(job.get(patience.toNanos(), TimeUnit.NANOSECONDS));
        } catch (TimeoutException _) {
            return;
        } catch (ExecutionException _) {
            fail(app, job.exceptionNow());
        }
        running.remove(app);
    }

    private void fail(NodeApp app, Throwable cause) {
        String error = switch (cause) {
            case IOException failure -> String.valueOf(failure.getMessage());
            case CommandException refusal when refusal.code() != CommandException.Code.UNAVAILABLE -> refusal.text();
            case RuntimeException unexpected -> throw unexpected;
            default -> throw new IllegalStateException(cause);
        };
        results.add(BackupRunner.logged(new BackupRunner.Result(app.title(), "", error)));
    }

    private void complete() throws InterruptedException {
        nodes.complete(uploaded).forEach(result -> results.add(BackupRunner.logged(result)));
        ClusterState state = cluster.localState();
        ProjectBackups.Names names = new ProjectBackups.Names(state);
        for (NodeBackups.Uploaded each : uploaded) {
            if (each.hasDeferredData()) {
                deferred.add(each.app());
            } else {
                each.app().record(state).ifPresent(record -> {
                    ProjectBackups.data(record)
                            .forEach(data -> warnings.addAll(
                                    BackupWarnings.ofLatest(data.saved().getSource(), data.asVolume(names))));
                    record.getOmissionsList().stream()
                            .filter(AppBackup.Omission::getUnmatched)
                            .forEach(omission -> warnings.add(each.app().title() + ": " + omission.getText()));
                });
            }
        }
        uploaded.clear();
    }

    /** Ends the uploads that still run, and records those whose recipes will not be written. */
    void cancel() {
        running.values().forEach(job -> job.cancel(true));
        try {
            uploaded.forEach(each -> nodes.recordFailure(each.entry().key(), "it was cancelled"));
        } catch (CommandException _) {
            // This manager has stopped, and the next run repeats them.
        }
    }
}
