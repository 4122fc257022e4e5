package io.skep.backup.run;

import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.backup.app.AppSnapshots;
import io.skep.backup.app.ImageSurvey;
import io.skep.backup.app.RecipeReader;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.content.BackupWarnings;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticException;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.container.SavedApps;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.OlderNodes;
import io.skep.control.project.ImageVersions;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BackupSettings;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.ProjectRestoreOrder;
import io.skep.wire.UpdateBackups;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Chooses the backup of an app on a manager, and has a node restore it. */
public final class ProjectRunner {
    private static final int TEXT_CHARS_MAX = 400;
    /** Each attempt may download much. */
    private static final int DAMAGED_BACKUPS_MAX = 3;

    private final BackupCluster cluster;
    private final ResticDirectories directories;
    private final RecoveryReads recovery;

    public ProjectRunner(BackupCluster cluster, ResticDirectories directories, RecoveryReads recovery) {
        this.recovery = recovery;
        this.cluster = cluster;
        this.directories = directories;
    }

    public static Node ready(ClusterState state, String nodeId) throws IOException {
        Node node = state.nodes().get(nodeId);
        if (node == null) {
            throw new IOException("its node has been removed");
        } else if (!ImageSurvey.canAnswer(node)) {
            throw new IOException("node " + DisplayFormat.name(node)
                    + (Nodes.isReady(node) ? " runs Docker Engine" : " is not ready"));
        } else if (OlderNodes.isPrevious(node)) {
            throw new IOException("node " + DisplayFormat.name(node) + " runs an older Skep; upgrade it");
        }
        return node;
    }

    static String bounded(String text) {
        return text.substring(0, Math.min(text.length(), TEXT_CHARS_MAX));
    }

    /**
     * A backup of an app.
     *
     * @param passedOver why it is not the newest
     * @param images the IDs of its images' snapshots, by digest
     */
    record Saved(ResticSnapshot snapshot, ProjectRecipe recipe, List<String> passedOver, Map<String, String> images) {}

    /** Which backups count. */
    enum Wanted {
        SOUND,
        ALSO_SUSPECT
    }

    /** Returns the newest backup up to a time that can be read. */
    Saved read(ProjectBackup record, @Nullable Instant at, Wanted wanted, Map<String, String> damaged)
            throws IOException, InterruptedException {
        ClusterState state = cluster.localState();
        BackupSettings settings = BackupRunner.settings(state);
        try (Restic restic = new Restic(settings.getRepository(), directories)) {
            // A lost node makes no further backups.
            RecipeReader reader = Nodes.isLost(state, record.getNodeId())
                    ? recovery.reader(restic, settings, record)
                    : new RecipeReader(restic, settings);
            List<ResticSnapshot> all = reader.snapshots();
            RecipeSnapshots.Index index = new RecipeSnapshots.Index(all);
            List<ResticSnapshot> candidates = new ArrayList<>(SnapshotSeries.select(
                    all, Lookups.requireCluster(state).getId(), RecipeSnapshots.tag(record.getKey())));
            List<String> passedOver = new ArrayList<>(reader.warning().stream().toList());
            boolean anySound = candidates.stream()
                    .anyMatch(each ->
                            index.isWhole(each) && suspicion(state, index, each).isEmpty());
            for (var next = ResticSnapshot.latest(candidates, at);
                    next.isPresent();
                    next = ResticSnapshot.latest(candidates, at)) {
                ResticSnapshot snapshot = next.get();
                candidates.remove(snapshot);
                Optional<String> fault = index.isWhole(snapshot)
                        ? Optional.ofNullable(damaged.get(snapshot.id()))
                                .or(() -> suspicion(state, index, snapshot)
                                        .filter(_ -> wanted == Wanted.SOUND && anySound))
                        : Optional.of("is damaged or has expired");
                try {
                    if (fault.isEmpty()) {
                        ProjectRecipe recipe = reader.read(restic, snapshot);
                        Map<String, String> images = new HashMap<>();
                        recipe.getImagesList()
                                .forEach(image -> AppSnapshots.findImage(all, image.getDigest())
                                        .ifPresent(found -> images.put(image.getDigest(), found.id())));
                        return new Saved(snapshot, recipe, passedOver, images);
                    }
                } catch (ResticException e) {
                    if (!e.isDamage()) {
                        throw e;
                    }
                    fault = Optional.of("is damaged: " + e.getMessage());
                }
                if (passedOver.size() < DAMAGED_BACKUPS_MAX) {
                    passedOver.add(SnapshotSeries.passedOver(snapshot, fault.orElseThrow()));
                }
            }
            recovery.forget();
            throw new CommandException(
                    Code.NOT_FOUND,
                    "the repository has no backup of " + record.getKey()
                            + (at == null ? "" : " from " + at + " or earlier")
                            + (passedOver.isEmpty()
                                    ? "; see \"skep backup ls\""
                                    : " that is not damaged; run \"skep backup check\""));
        }
    }

    private static Optional<String> suspicion(ClusterState state, RecipeSnapshots.Index index, ResticSnapshot recipe) {
        return Stream.concat(Stream.of(recipe), index.data(recipe).stream())
                .filter(each -> each.facts().isSuspect()
                        && SnapshotSeries.of(state, List.of(each), each).isSuspect(each))
                .findFirst()
                .map(each -> each.equals(recipe)
                        ? each.facts().suspicion()
                        : "is suspect: " + each.tag().substring(each.tag().lastIndexOf('/') + 1) + " "
                                + each.facts().suspicion());
    }

    /**
     * Restores an app. Without a time, it takes the newest backup that is sound.
     *
     * @param order has the options, and the name of the data unless it restores the whole app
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
        Map<String, String> damaged = new HashMap<>();
        while (true) {
            Saved saved = read(record, at, at == null ? Wanted.SOUND : Wanted.ALSO_SUSPECT, damaged);
            try {
                return restore(record, ready(state, node.getId()), saved, order.clone());
            } catch (ResticException e) {
                recovery.forget();
                // An owner who has seen a plan, or has named a time, gets that backup or none.
                if (!e.isDamage() || at != null || damaged.size() == DAMAGED_BACKUPS_MAX) {
                    throw e;
                }
                damaged.put(saved.snapshot().id(), "is damaged: " + e.getMessage());
            }
        }
    }

    private AppRestoreReport restore(ProjectBackup record, Node node, Saved saved, ProjectRestoreOrder.Builder order)
            throws IOException, InterruptedException {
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
                        node,
                        order.setRepository(BackupRunner.settings(cluster.localState())
                                        .getRepository())
                                .setKey(record.getKey())
                                .setRecipe(recipe)
                                .putAllImageSnapshots(saved.images())
                                .setSnapshot(saved.snapshot().id())
                                .build());
        if (!order.getPath().isEmpty()) {
            return new AppRestoreReport(
                    SavedApps.appName(record.getName()),
                    DisplayFormat.name(node),
                    saved.snapshot().shortId(),
                    saved.snapshot().time().truncatedTo(ChronoUnit.SECONDS),
                    List.of(),
                    outcome.existing(),
                    new AppRestoreReport.Outcome(
                            List.of(), List.of(), false, List.of(), saved.passedOver(), outcome.notes()));
        } else if (!order.getDryRun()
                && !(order.getUnlessExisting() && !outcome.existing().isEmpty())) {
            UpdateBackups.Builder change = UpdateBackups.newBuilder();
            change.getProjectRestoredBuilder().setKey(record.getKey()).setNodeId(node.getId());
            data.forEach(each -> change.getProjectRestoredBuilder()
                    .putSnapshots(each.getName(), each.getVerdict().getSnapshot()));
            var _ = cluster.execute(change);
        }
        List<String> warnings = new ArrayList<>(saved.passedOver());
        warnings.addAll(outcome.warnings());
        data.forEach(each -> warnings.addAll(BackupWarnings.ofRestore(each.getSource(), each.getVerdict())));
        if (order.getData().isEmpty()) {
            recipe.getOmissionsList().stream()
                    .filter(omission -> !omission.getUnmatched())
                    .forEach(omission -> warnings.add("the backup lacks " + omission.getText()));
        }
        return new AppRestoreReport(
                SavedApps.appName(record.getName()),
                DisplayFormat.name(node),
                saved.snapshot().shortId(),
                saved.snapshot().time().truncatedTo(ChronoUnit.SECONDS),
                RecipeSnapshots.versions(saved.recipe()).stream()
                        .map(ImageVersions::text)
                        .toList(),
                data.stream().map(ProjectRecipe.Data.Builder::getSource).toList(),
                new AppRestoreReport.Outcome(
                        outcome.existing(),
                        outcome.missing(),
                        outcome.alreadyRestored(),
                        outcome.silent(),
                        warnings,
                        outcome.notes()));
    }
}
