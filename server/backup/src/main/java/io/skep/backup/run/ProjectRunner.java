package io.skep.backup.run;

import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.backup.app.ImageSurvey;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.content.BackupWarnings;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BackupSettings;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectBackupOrder;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import io.skep.wire.UpdateBackups;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Backs up and restores projects on a manager. Their nodes do the work; this manager alone handles the recipes'
 * encryption.
 */
public final class ProjectRunner {
    /** These bound what a node puts into the cluster's object. */
    private static final int LIST_MAX = 64;

    private static final int TEXT_CHARS_MAX = 400;
    private static final int NETWORK_BYTES_MAX = 4 << 10;

    private final BackupCluster cluster;
    private final ResticDirectories directories;
    private final BackupRunner runner;

    public ProjectRunner(BackupCluster cluster, ResticDirectories directories) {
        this.cluster = cluster;
        this.directories = directories;
        this.runner = new BackupRunner(cluster, directories);
    }

    /** Backs up a project, and records the result. */
    BackupRunner.Result backUp(Project project) throws InterruptedException {
        String step = BackupStatus.PROJECT + " " + project.qualifiedName();
        String key = cluster.execute(UpdateBackups.newBuilder()
                .setStartProject(ProjectBackup.newBuilder()
                        .setNodeId(project.node().getId())
                        .setName(project.name())));
        ProjectBackup.Builder result = ProjectBackup.newBuilder().setKey(key);
        String snapshot = "";
        result.getOutcomeBuilder().setError("it was cancelled");
        try {
            ClusterState state = cluster.read();
            BackupSettings settings = BackupRunner.settings(state);
            ProjectRecipe recipe = cluster.nodes()
                    .saveProject(
                            ready(state, project.node().getId()),
                            ProjectBackupOrder.newBuilder()
                                    .setRepository(settings.getRepository())
                                    .setClusterId(Lookups.requireCluster(state).getId())
                                    .setDowntimeLimitSeconds(settings.getDowntimeLimitSeconds())
                                    .setRecord(ProjectBackups.of(state, project)
                                            .orElseThrow(() -> new IOException("the repository was changed")))
                                    .build());
            check(recipe, project.name());
            try (Restic restic = new Restic(settings.getRepository(), directories)) {
                snapshot = RecipeSnapshots.write(restic, Lookups.requireCluster(state), key, recipe);
            }
            summarize(recipe, result.clearOutcome());
        } catch (IOException e) {
            result.getOutcomeBuilder().setError(bounded(String.valueOf(e.getMessage())));
        } finally {
            var _ = cluster.execute(UpdateBackups.newBuilder().setProjectResult(result));
        }
        return BackupRunner.logged(
                new BackupRunner.Result(step, snapshot, result.getOutcome().getError()));
    }

    static Node ready(ClusterState state, String nodeId) throws IOException {
        Node node = state.nodes().get(nodeId);
        if (node == null || !ImageSurvey.canAnswer(node)) {
            throw new IOException(
                    node == null
                            ? "its node has been removed"
                            : "node " + DisplayFormat.name(node)
                                    + (Nodes.isReady(node) ? " runs Docker Engine" : " is not ready"));
        }
        return node;
    }

    /** A worker must not have another project replaced by the restore of its own. */
    private static void check(ProjectRecipe recipe, String name) throws IOException {
        if (recipe.getDataCount() > LIST_MAX) {
            throw new IOException("it has over " + LIST_MAX + " volumes and host paths; exclude some with labels");
        } else if (!recipe.getName().equals(name)
                || !recipe.getDataList().stream()
                        .allMatch(data -> data.getName().matches("[\\w.-]{1,500}")
                                && data.getVerdict().getSnapshot().matches("[0-9a-f]{8,64}")
                                && data.getSerializedSize() < 8 << 10)) {
            throw new IOException("its node has sent an invalid recipe");
        }
    }

    private static void summarize(ProjectRecipe recipe, ProjectBackup.Builder result) {
        recipe.getDataList()
                .forEach(data -> result.addDataBuilder()
                        .setName(data.getName())
                        .setSource(data.getSource())
                        .getReviewBuilder()
                        .setVerdict(data.getVerdict()));
        recipe.getOmissionsList().stream()
                .sorted(Comparator.comparing(omission -> !omission.getBlocksStart()))
                .limit(LIST_MAX)
                .forEach(omission -> result.addOmissions(omission.toBuilder().setText(bounded(omission.getText()))));
        recipe.getImagesList().stream()
                .filter(image -> !image.getDigest().isEmpty() && image.getNamesCount() > 0)
                .limit(LIST_MAX)
                .forEach(image -> result.addImages(bounded(image.getNames(0))));
        recipe.getNetworksList().stream()
                .filter(network -> network.getSerializedSize() <= NETWORK_BYTES_MAX)
                .limit(LIST_MAX)
                .forEach(result::addNetworks);
        result.setDirectory(bounded(recipe.getDirectory())).setSeveralMoments(bounded(recipe.getSeveralMoments()));
    }

    static String bounded(String text) {
        return text.substring(0, Math.min(text.length(), TEXT_CHARS_MAX));
    }

    /** A project's backup. */
    record Saved(ResticSnapshot snapshot, ProjectRecipe recipe) {}

    Saved read(ProjectBackup record, @Nullable Instant at) throws IOException, InterruptedException {
        ResticSnapshot snapshot = runner.find(RecipeSnapshots.tag(record.getKey()), "", at);
        BackupSettings settings = BackupRunner.settings(cluster.localState());
        try (Restic restic = new Restic(settings.getRepository(), directories)) {
            return new Saved(snapshot, RecipeSnapshots.read(restic, snapshot, settings));
        }
    }

    /**
     * Restores a project.
     *
     * @param order has the options, and the name of the data unless it restores the whole project
     */
    public AppRestoreReport restore(
            ProjectBackup record, Node node, @Nullable Instant at, ProjectRestoreOrder.Builder order)
            throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        if (!node.getId().equals(record.getNodeId())) {
            if (!Nodes.isLost(state, record.getNodeId())) {
                throw new CommandException(
                        Code.FAILED_PRECONDITION,
                        "project " + ProjectBackups.qualifiedName(state, record)
                                + " is on a node that is not down, so this would start a second copy; omit --to");
            } else if (!order.getData().isEmpty()) {
                throw new CommandException(
                        Code.FAILED_PRECONDITION,
                        "that is the data of a project, which moves as a whole; run \"skep app restore "
                                + record.getKey() + " --to " + DisplayFormat.name(node) + "\"");
            }
        }
        Saved saved = read(record, at);
        ProjectRecipe.Builder recipe = saved.recipe().toBuilder();
        List<ProjectRecipe.Data.Builder> data = recipe.getDataBuilderList().stream()
                .filter(each -> order.getData().isEmpty() || each.getName().equals(order.getData()))
                .toList();
        if (!order.getData().isEmpty()) {
            if (data.isEmpty()) {
                throw new CommandException(
                        Code.NOT_FOUND,
                        "snapshot " + saved.snapshot().shortId() + " has no " + order.getData()
                                + "; see \"skep backup ls\"");
            }
            // An anonymous volume may have another name by now.
            record.getDataList().stream()
                    .filter(now -> now.getName().equals(order.getData()))
                    .forEach(now -> data.getFirst().setSource(now.getSource()));
        }

        AppRestoreReport.Outcome outcome = cluster.nodes()
                .restoreProject(
                        ready(state, node.getId()),
                        order.setRepository(BackupRunner.settings(state).getRepository())
                                .setRecipe(recipe)
                                .setSnapshot(saved.snapshot().id())
                                .build());
        if (!order.getDryRun()) {
            UpdateBackups.Builder change = UpdateBackups.newBuilder();
            change.getProjectRestoredBuilder().setKey(record.getKey()).setNodeId(node.getId());
            data.forEach(each -> change.getProjectRestoredBuilder()
                    .putSnapshots(each.getName(), each.getVerdict().getSnapshot()));
            var _ = cluster.execute(change);
        }
        List<String> warnings = new ArrayList<>(outcome.warnings());
        data.forEach(each -> warnings.addAll(BackupWarnings.ofRestore(each.getSource(), each.getVerdict())));
        if (order.getData().isEmpty()) {
            recipe.getOmissionsList().forEach(omission -> warnings.add("the backup lacks " + omission.getText()));
        }
        return new AppRestoreReport(
                record.getName(),
                DisplayFormat.name(node),
                saved.snapshot().shortId(),
                saved.snapshot().time().truncatedTo(ChronoUnit.SECONDS),
                RecipeSnapshots.imageNames(saved.recipe()),
                data.stream().map(ProjectRecipe.Data.Builder::getSource).toList(),
                new AppRestoreReport.Outcome(
                        outcome.existing(), outcome.missing(), outcome.alreadyRestored(), outcome.silent(), warnings));
    }
}
