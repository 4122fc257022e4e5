package io.skep.backup.app;

import io.skep.common.label.SkepLabel;
import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Which volumes belong to an app, and which of them can be backed up at one moment. A pure function of the state. */
public final class AppVolumes {
    private final ClusterState state;
    private final BackupLabels labels;
    private final Map<String, List<VolumeRecord>> byApp = new HashMap<>();

    /** Reads all services and volumes. */
    public AppVolumes(ClusterState state) {
        this.state = state;
        this.labels = new BackupLabels(state);
        for (VolumeRecord volume : state.volumes().values()) {
            apps(volume)
                    .forEach(app ->
                            byApp.computeIfAbsent(app, _ -> new ArrayList<>()).add(volume));
        }
    }

    private List<String> apps(VolumeRecord volume) {
        return labels.writersOf(volume).stream()
                .map(StackUpdates::stackOf)
                .distinct()
                .sorted()
                .toList();
    }

    /** Returns the volumes of an app that have a backup, sorted, and of each host path only one. */
    public List<VolumeRecord> backedUp(String app) {
        Set<String> places = new HashSet<>();
        return byApp.getOrDefault(app, List.of()).stream()
                .filter(VolumeRecord::hasLastBackup)
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .filter(volume ->
                        volume.getHostPath().isEmpty() || places.add(volume.getNodeId() + volume.getHostPath()))
                .toList();
    }

    /** Returns the volumes of an app that a complete run saves. */
    public List<VolumeRecord> scheduled(String app) {
        return byApp.getOrDefault(app, List.of()).stream()
                .filter(labels::isScheduled)
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .toList();
    }

    /** Returns the other volumes that can be paused together with one, sorted. */
    public List<String> companions(String name) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null || !canJoin(volume)) {
            return List.of();
        }
        return apps(volume).stream()
                .flatMap(app -> byApp.getOrDefault(app, List.of()).stream())
                .filter(other -> canJoin(other) && other.getNodeId().equals(volume.getNodeId()))
                .map(VolumeRecord::getName)
                .filter(other -> !other.equals(name))
                .distinct()
                .sorted()
                .toList();
    }

    /** Returns the apps whose other data is captured together with a volume. */
    public List<String> sharingMoment(VolumeRecord volume) {
        return canJoin(volume) ? apps(volume) : List.of();
    }

    /** A backup that has failed may hang again, and would take its group with it. */
    private boolean canJoin(VolumeRecord volume) {
        return choice(volume).isEmpty() && volume.getBackupError().isEmpty() && !VolumeJobs.isActive(volume);
    }

    /** Returns how the owner has chosen a backup of its own for a volume, or an empty string. */
    private String choice(VolumeRecord volume) {
        String mode = labels.mode(volume);
        return mode.equals("pause") || mode.equals("stop")
                ? ""
                : "volume " + volume.getName() + " has " + SkepLabel.BACKUP.key() + "=" + mode;
    }

    /** Returns why the latest backups of an app's volumes are not of one moment, or an empty string. */
    String whyApart(String app) {
        List<VolumeRecord> volumes = byApp.getOrDefault(app, List.of()).stream()
                .filter(volume -> labels.isScheduled(volume) && volume.hasLastBackup())
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .toList();
        Set<String> moments = volumes.stream()
                .map(volume -> BackupRecords.verdict(volume).getMoment())
                .collect(Collectors.toSet());
        if (volumes.size() < 2 || (moments.size() == 1 && !moments.contains(""))) {
            return "";
        } else if (volumes.stream().map(VolumeRecord::getNodeId).distinct().count() > 1) {
            return "its volumes are on several nodes";
        }
        return volumes.stream()
                .map(this::choice)
                .filter(choice -> !choice.isEmpty())
                .findFirst()
                .orElse("a volume was backed up alone, or a common pause would have been too long");
    }
}
