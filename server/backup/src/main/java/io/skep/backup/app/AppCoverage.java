package io.skep.backup.app;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.backup.mount.MountStatus;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.Lookups;
import io.skep.control.model.StackUpdates;
import io.skep.control.project.Project;
import io.skep.store.ClusterState;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupOutcome;
import io.skep.wire.Node;
import io.skep.wire.Service;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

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
            apps.add(new BackupOverview.App(
                    name.startsWith(StackLabels.SINGLE_SERVICE)
                            ? name.substring(StackLabels.SINGLE_SERVICE.length())
                            : name,
                    omissions.stream().noneMatch(AppBackup.Omission::getBlocksStart),
                    volumes.whyApart(name),
                    saved.getImagesList().stream()
                            .map(AppBackup.Image::getReference)
                            .toList(),
                    saved.getDirectory().getPath(),
                    saved.getDirectory().getNodeId(),
                    omissions.stream()
                            .map(AppBackup.Omission::getText)
                            .distinct()
                            .toList()));
        });
        for (Node node : state.nodes().values()) {
            Project.of(node)
                    .forEach(
                            project -> apps.add(
                                    new BackupOverview.App(
                                            project.qualifiedName(),
                                            false,
                                            "",
                                            List.of(),
                                            "",
                                            "",
                                            List.of(
                                                    "everything: Skep backs up only stacks, so back this project up with another tool"))));
        }
        return apps;
    }

    /** Their status as mounts is "not data", but a task does not start without them. */
    private static List<AppBackup.Omission> ofReadOnlyBinds(ClusterState state, Service service, AppBackup saved) {
        return MountData.of(state, service).stream()
                .filter(data -> data instanceof MountData.HostPath host && host.isBind())
                .map(MountData::mount)
                .filter(mount -> mount.getReadonly()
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

    private static AppBackup.Omission omission(String text, boolean blocksStart) {
        return AppBackup.Omission.newBuilder()
                .setText(text)
                .setBlocksStart(blocksStart)
                .build();
    }
}
