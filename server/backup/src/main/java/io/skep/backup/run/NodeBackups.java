package io.skep.backup.run;

import io.skep.backup.app.AppCoverage;
import io.skep.backup.app.AppSnapshots;
import io.skep.backup.app.NodeApp;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.content.BackupJudge;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.restic.SnapshotFacts;
import io.skep.common.container.ProjectMember;
import io.skep.common.container.SavedApps;
import io.skep.control.model.Lookups;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupOutcome;
import io.skep.wire.BackupReview;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.InventoryOrder;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectBackupOrder;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.UpdateBackups;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The backups of the nodes' apps in one run. The nodes upload the data; this manager judges it, and alone handles the
 * recipes' encryption. Thread-safe.
 */
final class NodeBackups {
    /** These bound what a node puts into the cluster's object. */
    static final int DATA_MAX = 1000;

    private static final int LIST_MAX = 64;
    private static final int NETWORK_BYTES_MAX = 4 << 10;
    private static final Pattern SNAPSHOT = Pattern.compile("[0-9a-f]{8}");

    private final BackupCluster cluster;
    private final ResticDirectories directories;
    private final Set<String> savedImages = ConcurrentHashMap.newKeySet();
    private @Nullable List<ResticSnapshot> existing;

    /** An app whose data is in the repository, but not yet its recipe. */
    record Uploaded(NodeApp app, RecipeSnapshots.Entry entry) {
        boolean hasDeferredData() {
            return entry.recipe().getOmissionsList().stream().anyMatch(AppBackup.Omission::getDeferred);
        }
    }

    NodeBackups(BackupCluster cluster, ResticDirectories directories) {
        this.cluster = cluster;
        this.directories = directories;
    }

    /** Asks a node for all its apps. */
    List<NodeApp> apps(Node asked) throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        Node node = ProjectRunner.ready(state, asked.getId());
        List<String> names = cluster
                .nodes()
                .inventory(
                        node,
                        InventoryOrder.newBuilder()
                                .setScope(NodeApp.scope(state, node))
                                .build())
                .getAppsList()
                .stream()
                .map(ProjectRecipe::getName)
                .filter(name -> ProjectMember.isName(name) && !hasLeft(state, node, name))
                .distinct()
                .toList();
        if (ProjectBackups.all(state).stream()
                .anyMatch(record -> record.getNodeId().equals(node.getId())
                        && record.getGone() == names.contains(record.getName()))) {
            var _ = cluster.execute(UpdateBackups.newBuilder()
                    .setNodeApps(UpdateBackups.NodeApps.newBuilder()
                            .setNodeId(node.getId())
                            .addAllNames(names)));
        }
        return names.stream().map(name -> new NodeApp(node, name)).toList();
    }

    /** What an app has left behind must not pass for a second app of its name. */
    private static boolean hasLeft(ClusterState state, Node node, String name) {
        return SavedApps.isProject(name)
                && Project.of(node, name).isEmpty()
                && (ProjectBackups.all(state).stream()
                                .anyMatch(record ->
                                        record.getName().equals(name) && record.containsFormerNodes(node.getId()))
                        || Optional.ofNullable(state.volumes().get(ProjectMember.recipeName(name)))
                                .filter(recipe -> !recipe.getNodeId().equals(node.getId()))
                                .isPresent());
    }

    private synchronized List<ResticSnapshot> existing(Restic restic, String clusterId)
            throws IOException, InterruptedException {
        if (existing == null) {
            existing = restic.snapshots();
            existing.stream()
                    .filter(each -> each.clusterId().equals(clusterId))
                    .flatMap(each -> AppSnapshots.digest(each).stream())
                    .forEach(savedImages::add);
        }
        return existing;
    }

    /**
     * Has a node upload an app's data. A failure is recorded.
     *
     * @param order has the options
     */
    Uploaded upload(NodeApp app, ProjectBackupOrder.Builder order) throws IOException, InterruptedException {
        String key = start(app);
        String failure = "it was cancelled";
        try {
            Uploaded uploaded = upload(app, key, order);
            failure = "";
            return uploaded;
        } catch (IOException e) {
            failure = String.valueOf(e.getMessage());
            throw e;
        } finally {
            if (!failure.isEmpty()) {
                recordFailure(key, failure);
            }
        }
    }

    String start(NodeApp app) {
        return cluster.execute(UpdateBackups.newBuilder()
                .setStartProject(
                        ProjectBackup.newBuilder().setNodeId(app.node().getId()).setName(app.name())));
    }

    void recordFailure(String key, String error) {
        ProjectBackup.Builder result = ProjectBackup.newBuilder().setKey(key);
        result.getOutcomeBuilder().setError(ProjectRunner.bounded(error));
        var _ = cluster.execute(UpdateBackups.newBuilder().setProjectResult(result));
    }

    private Uploaded upload(NodeApp app, String key, ProjectBackupOrder.Builder order)
            throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        BackupSettings settings = BackupRunner.settings(state);
        Cluster stored = Lookups.requireCluster(state);
        Node node = ProjectRunner.ready(state, app.node().getId());
        ProjectBackup record = app.record(state).orElseThrow(() -> new IOException("the repository was changed"));
        try (Restic restic = new Restic(settings.getRepository(), directories)) {
            List<ResticSnapshot> all = existing(restic, stored.getId());
            order.setRepository(settings.getRepository())
                    .setClusterId(stored.getId())
                    .setDowntimeLimitSeconds(settings.getDowntimeLimitSeconds())
                    .setScope(NodeApp.scope(state, node))
                    .addAllSavedImages(savedImages)
                    .setOrderTags(Restic.orderTags(all))
                    .setRecord(record);
            if (all.stream().noneMatch(each -> each.hasId(record.getFirstPass()))) {
                order.getRecordBuilder().clearFirstPass().clearFingerprint();
            } else if (!stored.getBackups()
                    .getStepsOrDefault(BackupStatus.CHECK, BackupOutcome.getDefaultInstance())
                    .getError()
                    .isEmpty()) {
                // restic saves again what a repaired repository lacks.
                order.getRecordBuilder().clearFingerprint();
            }
            node.getProjectNames().getProbesMap().forEach((service, probe) -> {
                if (service.startsWith(app.name() + "/")) {
                    order.putProbes(service.substring(app.name().length() + 1), probe);
                }
            });
            ProjectRecipe.Builder recipe = cluster.nodes().saveProject(node, order.build()).toBuilder();
            check(recipe.build(), app.name());
            recipe.getImagesList().forEach(image -> savedImages.add(image.getDigest()));
            Map<String, SnapshotFacts> facts = new HashMap<>();
            for (ProjectRecipe.Data.Builder data : recipe.getDataBuilderList()) {
                BackupReview review = record.getDataList().stream()
                        .filter(saved -> saved.getName().equals(data.getName()))
                        .map(ProjectBackup.Data::getReview)
                        .findFirst()
                        .orElse(BackupReview.getDefaultInstance());
                List<ResticSnapshot> earlier = SnapshotSeries.select(
                        all, stored.getId(), ResticSnapshot.volumeTag(key + "/" + data.getName()));
                BackupJudge judge = new BackupJudge(
                        restic,
                        new SnapshotSeries(earlier, key, review),
                        data.getOrigin(),
                        null,
                        data.getVerdict().getOldDump());
                SnapshotFacts found = judge.facts(new SnapshotFacts.Size(
                        data.getCount().getFiles(),
                        data.getCount().getBytes(),
                        data.getCount().getDumpsMap()));
                facts.put(data.getName(), found);
                data.setVerdict(judge.verdict(found).toBuilder()
                        .setSnapshot(data.getVerdict().getSnapshot()));
            }
            return new Uploaded(
                    app,
                    new RecipeSnapshots.Entry(
                            key, ResticSnapshot.generationTag(key, record.getGeneration()), recipe.build(), facts));
        }
    }

    /** A worker must not have another project replaced by the restore of its own. */
    private static void check(ProjectRecipe recipe, String name) throws IOException {
        if (recipe.getDataCount() > DATA_MAX) {
            throw new IOException(
                    "it has over " + DATA_MAX + " volumes and host paths; exclude some with \"skep backup exclude\"");
        } else if (!recipe.getName().equals(name)
                || !SNAPSHOT.matcher(recipe.getFirstPass()).matches()
                || !recipe.getDataList().stream()
                        .allMatch(data -> data.getName().matches("[\\w.-]{1,500}")
                                && SNAPSHOT.matcher(data.getVerdict().getSnapshot())
                                        .matches()
                                && data.getSource().length() < 4 << 10)) {
            throw new IOException("its node has sent an invalid recipe");
        }
    }

    /** Writes the recipes, which completes these backups, and returns their results. */
    List<BackupRunner.Result> complete(List<Uploaded> uploaded) throws InterruptedException {
        if (uploaded.isEmpty()) {
            return List.of();
        }
        ClusterState state = cluster.read();
        String snapshot;
        try (Restic restic = new Restic(BackupRunner.settings(state).getRepository(), directories)) {
            snapshot = RecipeSnapshots.write(
                    restic,
                    Lookups.requireCluster(state),
                    uploaded.stream().map(Uploaded::entry).toList());
        } catch (IOException e) {
            String error = String.valueOf(e.getMessage());
            uploaded.forEach(each -> recordFailure(each.entry().key(), error));
            return uploaded.stream()
                    .map(each -> new BackupRunner.Result(each.app().title(), "", error))
                    .toList();
        }
        synchronized (this) {
            existing = null;
        }
        List<BackupRunner.Result> results = new ArrayList<>();
        for (Uploaded each : uploaded) {
            ProjectBackup summary =
                    summarize(each.entry().recipe()).setKey(each.entry().key()).build();
            var _ = cluster.execute(UpdateBackups.newBuilder().setProjectResult(summary));
            List<String> missing = AppCoverage.missing(summary.getOmissionsList());
            if (!each.hasDeferredData()) {
                results.add(new BackupRunner.Result(
                        each.app().title(),
                        snapshot,
                        missing.isEmpty() ? "" : "the rest is saved, but not " + String.join("; ", missing)));
            }
        }
        return results;
    }

    private static ProjectBackup.Builder summarize(ProjectRecipe recipe) {
        ProjectBackup.Builder result = ProjectBackup.newBuilder();
        recipe.getDataList()
                .forEach(data -> result.addDataBuilder()
                        .setName(data.getName())
                        .setSource(data.getSource())
                        .setBytes(data.getBytes())
                        .getReviewBuilder()
                        .setVerdict(data.getVerdict()));
        recipe.getOmissionsList().stream()
                .sorted(Comparator.comparing(omission -> !omission.getMissing()))
                .limit(LIST_MAX)
                .forEach(omission -> result.addOmissions(omission.toBuilder()
                        .setText(ProjectRunner.bounded(omission.getText()))
                        .setSource(ProjectRunner.bounded(omission.getSource()))));
        recipe.getImagesList().stream()
                .filter(image -> image.getNamesCount() > 0)
                .limit(LIST_MAX)
                .forEach(image -> result.addImages(ProjectRunner.bounded(image.getNames(0))));
        recipe.getNetworksList().stream()
                .filter(network -> network.getSerializedSize() <= NETWORK_BYTES_MAX)
                .limit(LIST_MAX)
                .forEach(result::addNetworks);
        return result.setDirectory(ProjectRunner.bounded(recipe.getDirectory()))
                .setSeveralMoments(ProjectRunner.bounded(recipe.getSeveralMoments()))
                .setFirstPass(recipe.getFirstPass())
                .setFingerprint(recipe.getFingerprint())
                .setBytes(AppCoverage.bytes(recipe));
    }
}
