package io.skep.backup.app;

import io.skep.backup.restic.OwnerEncryption;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.image.UpdatedImages;
import io.skep.common.label.StackLabels;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AppBackup;
import io.skep.wire.Cluster;
import io.skep.wire.SavedPaths;
import io.skep.wire.Service;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Saves what the apps of a state need besides their volumes. What fails is recorded as an omission, because it must not
 * prevent the backup of the state. An unreachable node's part stays as an earlier run has saved it.
 */
public final class AppSaver {
    /** These bound the cluster's object, which has the result. */
    static final int APPS_MAX = 500;

    private static final int OMISSIONS_MAX = 10;
    private static final int TEXT_CHARS_MAX = 400;

    private final ClusterState state;
    private final Cluster cluster;
    private final AppNodes nodes;
    private final Restic restic;
    private final List<ResticSnapshot> existing;
    private final Path staging;
    private final Set<String> savedTags = new HashSet<>();

    /** Prepares a run, given all snapshots of the repository. */
    public AppSaver(ClusterState state, AppNodes nodes, Restic restic, List<ResticSnapshot> existing, Path staging) {
        this.state = state;
        this.cluster = Lookups.requireCluster(state);
        this.nodes = nodes;
        this.restic = restic;
        this.existing = existing;
        this.staging = staging;
        existing.stream()
                .filter(each -> each.clusterId().equals(cluster.getId()))
                .forEach(each -> savedTags.add(each.tag()));
    }

    /** Returns the services of each stack, and each service outside stacks. */
    public static NavigableMap<String, List<Service>> apps(ClusterState state) {
        return state.services().values().stream()
                .sorted(Comparator.comparing(
                        service -> service.getSpec().getAnnotations().getName()))
                .collect(Collectors.groupingBy(StackUpdates::stackOf, TreeMap::new, Collectors.toList()));
    }

    /** Returns the key in {@link #apps} that a name means. */
    public static Optional<String> find(ClusterState state, String name) {
        return Stream.of(name, StackLabels.SINGLE_SERVICE + name)
                .filter(apps(state)::containsKey)
                .findFirst();
    }

    /** Returns an app's record of the last run. */
    public static Optional<AppBackup> recorded(ClusterState state, String name) {
        return Lookups.requireCluster(state).getBackups().getAppsList().stream()
                .filter(app -> app.getName().equals(name))
                .findFirst();
    }

    public List<AppBackup> run() throws InterruptedException {
        List<Map.Entry<String, List<Service>>> apps =
                apps(state).entrySet().stream().limit(APPS_MAX).toList();
        ImageSurvey survey = new ImageSurvey(
                state, apps.stream().flatMap(app -> app.getValue().stream()).toList(), nodes);
        List<AppBackup> results = new ArrayList<>();
        for (Map.Entry<String, List<Service>> each : apps) {
            AppBackup before = recorded(state, each.getKey()).orElse(AppBackup.getDefaultInstance());
            AppBackup.Builder app = AppBackup.newBuilder().setName(each.getKey());
            for (String reference : each.getValue().stream()
                    .map(ImageSurvey::reference)
                    .distinct()
                    .toList()) {
                try {
                    // Only a node that runs Skep can supply an image, and the cluster registry has a step of its own.
                    if (!survey.isPullable(reference) || survey.copy(reference).isPresent()) {
                        app.addImages(saveImage(reference, survey, before));
                    }
                } catch (IOException e) {
                    omit(app, "image " + UpdatedImages.shortName(reference) + ": " + e.getMessage(), true);
                }
            }
            try {
                Optional<ProjectDirectory> directory = ProjectDirectory.of(state, app.getName(), each.getValue());
                if (directory.isPresent()) {
                    saveFiles(app, directory.get());
                }
            } catch (IOException e) {
                if (before.hasDirectory()) {
                    app.setDirectory(before.getDirectory());
                }
                omit(app, "the current files of its project directory: " + e.getMessage(), false);
            }
            results.add(app.build());
        }
        return results;
    }

    private AppBackup.Image saveImage(String reference, ImageSurvey survey, AppBackup before)
            throws IOException, InterruptedException {
        ImageSurvey.Copy copy = survey.copy(reference).orElse(null);
        if (copy == null) {
            return before.getImagesList().stream()
                    .filter(image -> image.getReference().equals(reference)
                            && savedTags.contains(AppSnapshots.imageTag(image.getDigest())))
                    .findFirst()
                    .orElseThrow(
                            () -> new IOException(
                                    "no node could supply it, or confirm that its registry has it; pull or load it on a manager"));
        }
        String tag = AppSnapshots.imageTag(copy.image().getDigest());
        if (!savedTags.contains(tag)) {
            // Not through a pipe: if this daemon were killed, restic would save the truncated archive as complete.
            Path archive = staging.resolve("image.tar");
            try {
                nodes.exportImage(copy.node(), copy.image(), archive);
                var _ = restic.backUp(
                        archive, cluster.getId(), Restic.asLatest(tag, existing), Restic.TRANSFER_TIMEOUT, "--force");
            } finally {
                Files.deleteIfExists(archive);
            }
            savedTags.add(tag);
        }
        return copy.image();
    }

    private void saveFiles(AppBackup.Builder app, ProjectDirectory directory) throws IOException, InterruptedException {
        String node = "node " + DisplayFormat.name(directory.node());
        if (!ImageSurvey.canAnswer(directory.node())) {
            throw new IOException(node + (Nodes.isReady(directory.node()) ? " runs Docker Engine" : " is not ready"));
        }
        SavedPaths saved = nodes.savePaths(directory.node(), directory.selection());
        if (saved.getAbsentList().containsAll(directory.selection().paths())) {
            // As on a new node before its restore. Emptiness must not replace the last copy.
            throw new IOException(node + " has none in " + directory.path());
        }
        var _ = restic.backUp(
                AppSnapshots.FILES_NAME,
                OwnerEncryption.encrypt(
                        saved.toByteArray(), cluster.getBackups().getSettings()),
                cluster.getId(),
                Restic.asLatest(AppSnapshots.filesTag(app.getName()), existing));
        app.getDirectoryBuilder()
                .setNodeId(directory.node().getId())
                .setPath(directory.path())
                .addAllBinds(directory.binds().stream()
                        .distinct()
                        .filter(bind -> !saved.containsFailures(bind)
                                && !saved.getAbsentList().contains(bind))
                        .toList());
        new TreeMap<>(saved.getFailuresMap()).forEach((path, reason) -> omit(app, path + ": " + reason, false));
    }

    private static void omit(AppBackup.Builder app, String text, boolean missing) {
        if (app.getOmissionsCount() < OMISSIONS_MAX) {
            app.addOmissionsBuilder()
                    .setText(text.substring(0, Math.min(text.length(), TEXT_CHARS_MAX)))
                    .setMissing(missing);
        } else if (app.getOmissionsCount() == OMISSIONS_MAX) {
            app.addOmissionsBuilder().setText("more images or files, which are listed once these are fixed");
        }
    }
}
