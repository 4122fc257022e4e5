package io.skep.backup.run;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.DrillReport;
import io.skep.backup.app.AppCoverage;
import io.skep.backup.app.AppSaver;
import io.skep.backup.app.AppSnapshots;
import io.skep.backup.app.ImageSurvey;
import io.skep.backup.app.StackDrill;
import io.skep.backup.mount.MountCoverage;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.Times;
import io.skep.common.container.SavedApps;
import io.skep.common.label.StackLabels;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.store.view.StackFileTree;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupSettings;
import io.skep.wire.ClusterBackups;
import io.skep.wire.DrillOrder;
import io.skep.wire.DrillRecord;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.SavedPaths;
import io.skep.wire.Service;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateBackups;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Has a node start an app from its latest backup in scratch space, and records the result. */
public final class DrillRunner {
    private static final Logger LOG = LoggerFactory.getLogger(DrillRunner.class);

    /** What a scheduled drill may download, and put on the disk. */
    private static final long SCHEDULED_BYTES_MAX = 20L << 30;

    private final BackupCluster cluster;
    private final ResticDirectories directories;
    private final BackupRunner runner;

    public DrillRunner(BackupCluster cluster, ResticDirectories directories) {
        this.cluster = cluster;
        this.directories = directories;
        this.runner = new BackupRunner(cluster, directories);
    }

    /** Tries the one app that has waited longest, if its turn has come. */
    void runDue(Instant now) throws InterruptedException {
        ClusterState state = cluster.read();
        Optional<String> app = due(state, now);
        if (app.isPresent()) {
            var _ = run(app.get(), SCHEDULED_BYTES_MAX);
        }
    }

    static Optional<String> due(ClusterState state, Instant now) {
        ClusterBackups backups = Lookups.requireCluster(state).getBackups();
        BackupSettings settings = backups.getSettings();
        int interval = BackupStatus.drillIntervalSeconds(settings);
        // Unless the owner has asked for drills, they begin after the first night.
        if (interval == 0
                || (!settings.hasDrillIntervalSeconds()
                        && now.isBefore(Times.of(backups.getSince()).plus(Duration.ofDays(1))))) {
            return Optional.empty();
        }
        // Rounded to the nearest run.
        long before = now.getEpochSecond() - interval + settings.getIntervalSeconds() / 2;
        return Stream.concat(
                        backups.getAppsList().stream()
                                .map(AppBackup::getName)
                                .filter(AppSaver.apps(state)::containsKey),
                        backups.getProjectsList().stream()
                                .filter(record -> record.getOutcome().hasSucceededAt()
                                        && ProjectBackups.project(state, record).isPresent())
                                .map(ProjectBackup::getKey))
                .map(app -> ProjectBackups.drill(state, app)
                        .orElse(DrillRecord.newBuilder().setApp(app).build()))
                .filter(last -> last.getAt().getSeconds() <= before || last.getResult() == DrillRecord.Result.SKIPPED)
                .min(Comparator.comparingLong(last -> last.getAt().getSeconds()))
                .map(DrillRecord::getApp);
    }

    /** Tries a stack, a single service or a project, by any name that a user may give. */
    public DrillReport run(String name) throws InterruptedException {
        return run(name, 0);
    }

    private DrillReport run(String name, long bytesMax) throws InterruptedException {
        DrillOrder budget = DrillOrder.newBuilder().setBytesMax(bytesMax).build();
        ClusterState state = cluster.read();
        var _ = BackupRunner.settings(state);
        Optional<String> stack = AppSaver.find(state, name);
        Optional<ProjectBackup> project = stack.isPresent() ? Optional.empty() : ProjectBackups.find(state, name);
        String app = stack.or(() -> project.map(ProjectBackup::getKey))
                .orElseThrow(() -> new CommandException(
                        Code.NOT_FOUND, "no app named " + name + " has a backup; see \"skep backup status\""));
        DrillRecord result;
        try {
            result = project.isPresent() ? tryProject(state, project.get(), budget) : tryStack(state, app, budget);
        } catch (IOException e) {
            result = failed(String.valueOf(e.getMessage()));
        }
        LOG.info("backup: drill of {}: {} {}", app, result.getResult(), result.getReason());
        var _ = cluster.execute(UpdateBackups.newBuilder()
                .setDrill(result.toBuilder()
                        .setApp(app)
                        .clearLog()
                        .setReason(ProjectRunner.bounded(result.getReason()))));
        return AppCoverage.report(ProjectBackups.drill(cluster.read(), app).orElse(result).toBuilder()
                .addAllLog(result.getLogList())
                .build());
    }

    private static DrillRecord failed(String reason) {
        return DrillRecord.newBuilder()
                .setResult(DrillRecord.Result.FAILED)
                .setReason(reason)
                .build();
    }

    private DrillRecord tryProject(ClusterState state, ProjectBackup record, DrillOrder budget)
            throws IOException, InterruptedException {
        ProjectRunner.Saved saved = latest(record);
        Optional<AppBackup.Omission> lacking = saved.recipe().getOmissionsList().stream()
                .filter(AppBackup.Omission::getMissing)
                .findFirst();
        return lacking.isPresent()
                ? failed("the backup lacks " + lacking.get().getText())
                : send(state, record.getNodeId(), budget.toBuilder().setRecipe(saved.recipe()));
    }

    /** An older backup must not pass in the place of a damaged one. */
    private ProjectRunner.Saved latest(ProjectBackup record) throws IOException, InterruptedException {
        String lost = "the repository lacks its last backup, or that is damaged; run \"skep backup check\"";
        try {
            ProjectRunner.Saved saved = new ProjectRunner(cluster, directories, new RecoveryReads())
                    .read(record, null, ProjectRunner.Wanted.ALSO_SUSPECT, Map.of());
            if (record.getFirstPass().isEmpty()
                    ? saved.passedOver().isEmpty()
                    : saved.recipe().getFirstPass().equals(record.getFirstPass())) {
                return saved;
            }
        } catch (CommandException e) {
            throw new IOException(lost, e);
        }
        throw new IOException(lost);
    }

    private DrillRecord tryStack(ClusterState state, String stack, DrillOrder budget)
            throws IOException, InterruptedException {
        ResticSnapshot snapshot = runner.find(ResticSnapshot.STATE, "", null);
        ClusterState saved = runner.readState(snapshot);
        Optional<BackupOverview.App> coverage = AppCoverage.of(saved, MountCoverage.of(saved)).stream()
                .filter(app -> app.name().equals(StackLabels.appName(stack)))
                .findFirst();
        if (coverage.isEmpty()) {
            throw new CommandException(
                    Code.NOT_FOUND, StackUpdates.title(stack) + " has no backup yet; run \"skep backup run\"");
        } else if (!coverage.get().canStart()) {
            return failed("the backup lacks " + String.join("; ", coverage.get().leftOut()));
        }
        DrillOrder.Builder order = StackDrill.order(saved, stack).mergeFrom(budget);
        for (ProjectBackup record : ProjectBackups.all(saved)) {
            if (record.getName().equals(SavedApps.ofStack(stack))
                    && !record.getGone()
                    && order.getRecipe().getSealedKey().isEmpty()) {
                ProjectRecipe rest = latest(record).recipe();
                order.getRecipeBuilder()
                        .addAllData(rest.getDataList())
                        .addAllSealed(rest.getSealedList())
                        .setSealedKey(rest.getSealedKey())
                        .putAllRealPaths(rest.getRealPathsMap());
            }
        }
        if (order.getMembersCount() == 0) {
            return DrillRecord.newBuilder()
                    .setResult(DrillRecord.Result.IMPOSSIBLE)
                    .setReason("it had no running service at the time of its backup")
                    .build();
        }
        BackupSettings settings = BackupRunner.settings(state);
        if (AppSaver.recorded(saved, stack).filter(AppBackup::hasDirectory).isPresent()) {
            ResticSnapshot files = runner.find(AppSnapshots.filesTag(stack), "", snapshot.time());
            try (Restic restic = new Restic(settings.getRepository(), directories)) {
                order.getRecipeBuilder()
                        .setFiles(SavedPaths.parseFrom(AppSnapshots.readFiles(restic, files, settings)));
            }
        }
        if (StackFileTree.required(saved).stream().anyMatch(tree -> tree.stack().equals(stack))) {
            order.setShippedFilesSnapshot(
                    runner.find(ResticSnapshot.FILES, "", snapshot.time()).id());
        }
        return send(state, nodeOf(state, stack), order);
    }

    /** A worker gets only the secrets that it has anyway. A manager has all, and needs the stack's architecture. */
    private static String nodeOf(ClusterState state, String stack) {
        List<Service> services = AppSaver.apps(state).getOrDefault(stack, List.of());
        Map<String, Set<String>> servicesByNode = new TreeMap<>();
        services.stream()
                .flatMap(service -> state.tasksOfService(service.getId()).stream())
                .filter(task -> task.getDesiredState() == TaskState.RUNNING
                        && !task.getNodeId().isEmpty())
                .forEach(task -> servicesByNode
                        .computeIfAbsent(task.getNodeId(), _ -> new HashSet<>())
                        .add(task.getServiceId()));
        Set<String> architectures = state.nodes().values().stream()
                .filter(node -> servicesByNode.containsKey(node.getId()))
                .map(node -> node.getDescription().getPlatform().getArchitecture())
                .collect(Collectors.toSet());
        return state.nodes().values().stream()
                .filter(node -> ImageSurvey.canAnswer(node)
                        && Nodes.withoutExecutor(node).isEmpty())
                .filter(node -> node.getRole() == NodeRole.MANAGER
                        || servicesByNode.getOrDefault(node.getId(), Set.of()).size() == services.size())
                .max(Comparator.comparing((Node node) -> architectures.contains(
                                node.getDescription().getPlatform().getArchitecture()))
                        .thenComparingInt(node -> servicesByNode
                                .getOrDefault(node.getId(), Set.of())
                                .size()))
                .map(Node::getId)
                .orElse("");
    }

    private DrillRecord send(ClusterState state, String nodeId, DrillOrder.Builder order) throws InterruptedException {
        try {
            if (nodeId.isEmpty()) {
                throw new IOException("no ready manager runs containers");
            }
            return cluster.nodes()
                    .drill(
                            ProjectRunner.ready(state, nodeId),
                            order.setRepository(BackupRunner.settings(state).getRepository())
                                    .build());
        } catch (IOException e) {
            return DrillRecord.newBuilder()
                    .setResult(DrillRecord.Result.SKIPPED)
                    .setReason(String.valueOf(e.getMessage()))
                    .build();
        }
    }
}
