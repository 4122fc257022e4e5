package io.skep.backup.app;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.DrillReport;
import io.skep.backup.mount.MountCoverage;
import io.skep.backup.mount.MountStatus;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.container.SavedApps;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.data.volume.BackupRules;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.project.ProjectBackups;
import io.skep.control.project.ProjectPolicy;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupOutcome;
import io.skep.wire.BackupRule;
import io.skep.wire.DrillRecord;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Says for each app whether it could start from the repository, and what that lacks. A pure function of the state. */
public final class AppCoverage {
    private AppCoverage() {}

    /** Describes all apps, given the mounts of all services. */
    public static List<BackupOverview.App> of(ClusterState state, List<MountStatus> mounts) {
        AppVolumes volumes = new AppVolumes(state);
        Map<String, List<MountStatus>> mountsByApp =
                mounts.stream().collect(Collectors.groupingBy(mount -> StackUpdates.stackOf(mount.service())));
        List<BackupOverview.App> apps = new ArrayList<>();
        AppSaver.apps(state).forEach((name, services) -> {
            AppBackup saved = AppSaver.recorded(state, name).orElse(AppBackup.getDefaultInstance());
            List<AppBackup.Omission> omissions = new ArrayList<>(saved.getOmissionsList());
            if (saved.getName().isEmpty()) {
                omissions.add(omission(
                        "its images and files: "
                                + (apps.size() < AppSaver.APPS_MAX
                                        ? "no run has saved them yet; run \"skep backup run\""
                                        : "a run saves those of " + AppSaver.APPS_MAX + " apps"),
                        true));
            } else {
                services.forEach(service -> omissions.addAll(ofReadOnlyBinds(state, service, saved)));
            }
            mountsByApp.getOrDefault(name, List.of()).stream()
                    .filter(mount -> mount.isUnprotected()
                            || mount.protection() == BackupOverview.Protection.BACKED_UP_ELSEWHERE)
                    .forEach(mount -> omissions.add(omission(
                            mount.target() + " of " + mount.serviceName() + ": "
                                    + (mount.isUnprotected() ? mount.reason() : "another tool backs it up"),
                            mount.isUnprotected())));
            omissions.addAll(ofSteps(state, services));
            List<ProjectBackup> onNodes = ProjectBackups.all(state).stream()
                    .filter(record -> !record.getGone() && record.getName().equals(SavedApps.ofStack(name)))
                    .toList();
            onNodes.forEach(record -> omissions.addAll(record.getOmissionsList()));
            List<VolumeRecord> recorded = volumes.backedUp(name);
            Optional<Instant> last = Stream.of(
                            recorded.stream()
                                    .map(volume -> volume.getLastBackup().getAt()),
                            onNodes.stream().map(record -> record.getOutcome().getSucceededAt()),
                            Stream.of(Lookups.requireCluster(state)
                                    .getBackups()
                                    .getStepsOrDefault(ResticSnapshot.STATE, BackupOutcome.getDefaultInstance())
                                    .getSucceededAt()))
                    .flatMap(times -> times)
                    .map(time -> Instant.ofEpochSecond(time.getSeconds()))
                    .min(Comparator.naturalOrder())
                    .filter(time ->
                            !time.equals(Instant.EPOCH) && !saved.getName().isEmpty());
            apps.add(new BackupOverview.App(
                    StackLabels.appName(name),
                    omissions.stream().noneMatch(AppBackup.Omission::getMissing),
                    volumes.whyApart(name),
                    saved.getImagesList().stream()
                            .map(AppBackup.Image::getReference)
                            .toList(),
                    saved.getDirectory().getPath(),
                    saved.getDirectory().getNodeId(),
                    omissions.stream()
                            .map(AppBackup.Omission::getText)
                            .distinct()
                            .toList(),
                    List.of(),
                    drill(state, name),
                    last.orElse(null),
                    onNodes.stream().mapToLong(ProjectBackup::getBytes).sum(),
                    missing(omissions),
                    Stream.concat(
                                    recorded.stream()
                                            .map(volume -> new BackupOverview.Choice(
                                                    volume.getNodeName(),
                                                    volume.getHostPath().isEmpty()
                                                            ? volume.getName()
                                                            : volume.getHostPath(),
                                                    new BackupLabels(state).isScheduled(volume),
                                                    0)),
                                    onNodes.stream().flatMap(record -> choices(state, record).stream()))
                            .toList()));
        });
        ProjectBackups.Names names = new ProjectBackups.Names(state);
        List<NodeApp> known = NodeApp.known(state);
        for (NodeApp app : known) {
            if (!SavedApps.isStack(app.name())) {
                apps.add(ofProject(
                        state,
                        names,
                        app.record(state)
                                .orElse(ProjectBackup.newBuilder()
                                        .setName(app.name())
                                        .build()),
                        DisplayFormat.name(app.node()) + "/" + app.name(),
                        app.node()));
            }
        }
        // These can still be restored.
        ProjectBackups.all(state).stream()
                .filter(record -> SavedApps.isProject(record.getName())
                        && record.getOutcome().hasSucceededAt()
                        && known.stream()
                                .noneMatch(app -> app.node().getId().equals(record.getNodeId())
                                        && app.name().equals(record.getName())))
                .forEach(record ->
                        apps.add(ofProject(state, names, record, ProjectBackups.qualifiedName(state, record), null)));
        return apps;
    }

    /** Returns what no step of a run has saved of each stack, although its owner has not excluded it. */
    public static Map<String, String> unsaved(ClusterState state) {
        Map<String, String> unsaved = new TreeMap<>();
        BiConsumer<String, String> add = (stack, text) -> unsaved.merge(
                StackUpdates.title(stack), "the rest is saved, but not " + text, (first, _) -> first + "; " + text);
        MountCoverage.of(state).stream()
                .filter(MountStatus::isMissed)
                .forEach(mount -> add.accept(
                        StackUpdates.stackOf(mount.service()),
                        mount.target() + " of " + mount.serviceName() + ": " + mount.reason()
                                + "; see \"skep backup status\""));
        Lookups.requireCluster(state)
                .getBackups()
                .getAppsList()
                .forEach(app -> missing(app.getOmissionsList()).forEach(text -> add.accept(app.getName(), text)));
        return unsaved;
    }

    /** Returns what is neither saved nor excluded. */
    public static List<String> missing(List<AppBackup.Omission> omissions) {
        return omissions.stream()
                .filter(AppBackup.Omission::getMissing)
                .map(AppBackup.Omission::getText)
                .distinct()
                .toList();
    }

    public static long bytes(ProjectRecipe recipe) {
        return recipe.getDataList().stream()
                        .mapToLong(ProjectRecipe.Data::getBytes)
                        .sum()
                + recipe.getSealedList().stream()
                        .mapToLong(ProjectRecipe.Sealed::getBytes)
                        .sum();
    }

    private static List<BackupOverview.Choice> choices(ClusterState state, ProjectBackup record) {
        String node = Nodes.name(state, record.getNodeId());
        Map<String, BackupOverview.Choice> bySource = new TreeMap<>();
        record.getDataList()
                .forEach(data -> bySource.put(
                        data.getSource(), new BackupOverview.Choice(node, data.getSource(), true, data.getBytes())));
        record.getOmissionsList().stream()
                .map(AppBackup.Omission::getSource)
                .filter(source -> !source.isEmpty())
                .forEach(source -> bySource.put(source, new BackupOverview.Choice(node, source, false, 0)));
        // The next run applies a new rule.
        for (BackupRule rule : BackupRules.of(state, record.getNodeId())) {
            bySource.computeIfPresent(
                    rule.getSource(),
                    (source, known) -> new BackupOverview.Choice(
                            node, source, rule.getChoice() == BackupRule.Choice.INCLUDE, known.bytes()));
        }
        return List.copyOf(bySource.values());
    }

    private static BackupOverview.App ofProject(
            ClusterState state, ProjectBackups.Names names, ProjectBackup record, String name, @Nullable Node node) {
        List<AppBackup.Omission> omissions = new ArrayList<>(record.getOmissionsList());
        boolean saved = record.getOutcome().hasSucceededAt();
        if (node != null && !ProjectBackups.covers(state, node, record.getName())) {
            omissions.add(omission(
                    (saved ? "its later changes" : "everything") + ": its node is not approved; run \""
                            + ProjectPolicy.APPROVED.command(node) + "\"",
                    true));
        } else if (!saved) {
            omissions.add(omission("everything: no run has saved it yet; run \"skep backup run\"", true));
        }
        return new BackupOverview.App(
                name,
                omissions.stream().noneMatch(AppBackup.Omission::getMissing),
                record.getSeveralMoments(),
                record.getImagesList(),
                record.getDirectory(),
                record.getNodeId(),
                omissions.stream().map(AppBackup.Omission::getText).toList(),
                ProjectBackups.data(record)
                        .map(data -> new BackupOverview.ProjectData(
                                names.of(data), data.saved().getSource()))
                        .toList(),
                drill(state, record.getKey()),
                saved
                        ? Instant.ofEpochSecond(
                                record.getOutcome().getSucceededAt().getSeconds())
                        : null,
                record.getBytes(),
                missing(omissions),
                choices(state, record));
    }

    private static @Nullable DrillReport drill(ClusterState state, String app) {
        return ProjectBackups.drill(state, app).map(AppCoverage::report).orElse(null);
    }

    public static DrillReport report(DrillRecord drill) {
        return new DrillReport(
                drill.getResult() == DrillRecord.Result.UNRECOGNIZED
                        ? DrillReport.Result.UNKNOWN
                        : DrillReport.Result.valueOf(drill.getResult().name()),
                drill.getReason(),
                Instant.ofEpochSecond(drill.getAt().getSeconds()),
                drill.hasPassedAt() ? Instant.ofEpochSecond(drill.getPassedAt().getSeconds()) : null,
                drill.getLogList());
    }

    /** Their status as mounts is "not data", but a task does not start without them. */
    private static List<AppBackup.Omission> ofReadOnlyBinds(ClusterState state, Service service, AppBackup saved) {
        return MountData.of(state, service).stream()
                .filter(data -> data instanceof MountData.HostPath host && host.isBind())
                .map(MountData::mount)
                .filter(mount -> mount.getReadonly()
                        && !MountCoverage.isOnCoveredNodes(state, service)
                        && !ProjectDirectory.isCovered(state, saved.getDirectory(), ProjectDirectory.source(mount)))
                .map(mount -> omission(
                        mount.getTarget() + " of "
                                + service.getSpec().getAnnotations().getName() + ": it reads the host's "
                                + mount.getSource(),
                        !ProjectDirectory.isDeclared(service, mount)))
                .toList();
    }

    /** The cluster registry and the shipped files have steps of their own. */
    private static List<AppBackup.Omission> ofSteps(ClusterState state, List<Service> services) {
        List<AppBackup.Omission> omissions = new ArrayList<>();
        if (hasFailed(state, ResticSnapshot.REGISTRY)
                && services.stream()
                        .anyMatch(service -> ImageSurvey.isInClusterRegistry(state, ImageSurvey.reference(service)))) {
            omissions.add(omission("its images in the cluster registry: their last backup failed", true));
        }
        if (hasFailed(state, ResticSnapshot.FILES)
                && services.stream()
                        .flatMap(service -> MountData.of(state, service).stream())
                        .anyMatch(data -> data.mount().getVolumeOptions().containsLabels(SkepLabel.FILES.key()))) {
            omissions.add(omission("its shipped files: their last backup failed", true));
        }
        return omissions;
    }

    private static boolean hasFailed(ClusterState state, String step) {
        return !Lookups.requireCluster(state)
                .getBackups()
                .getStepsOrDefault(step, BackupOutcome.getDefaultInstance())
                .getError()
                .isEmpty();
    }

    private static AppBackup.Omission omission(String text, boolean missing) {
        return AppBackup.Omission.newBuilder().setText(text).setMissing(missing).build();
    }
}
