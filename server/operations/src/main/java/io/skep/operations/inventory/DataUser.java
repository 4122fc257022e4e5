package io.skep.operations.inventory;

import io.skep.common.container.ProjectMember;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.engine.container.Container;
import io.skep.engine.record.ContainerRecord;
import io.skep.task.container.ContainerStates;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A container of an app, or what is remembered of one.
 *
 * @param labels its own and its service's, without those of its image
 * @param container null if it has been removed
 */
public record DataUser(
        String app,
        ContainerRecord record,
        Map<String, String> labels,
        @Nullable Container container) {
    /** If the writers of some data disagree, the later mode applies. */
    static final List<String> MODES = List.of("off", "live", "pause", "stop");

    public String service() {
        return labels.getOrDefault(
                ProjectMember.SERVICE, labels.getOrDefault(NodeData.TASK_SERVICE_NAME, record.getName()));
    }

    public boolean isRunning() {
        return container != null && ContainerStates.isRunning(record.getState());
    }

    boolean isTask() {
        return labels.containsKey(NodeData.TASK_SERVICE_ID);
    }

    boolean isOneOff() {
        return labels.getOrDefault(ProjectMember.ONE_OFF, "").equalsIgnoreCase("true");
    }

    /** Returns its dump command, or an empty string. */
    public String command() {
        return isOneOff()
                ? ""
                : labels.getOrDefault(SkepLabel.BACKUP_COMMAND.key(), "").strip();
    }

    public String mode() {
        String value = labels.getOrDefault(SkepLabel.BACKUP.key(), "").toLowerCase(Locale.ROOT);
        return MODES.contains(value) ? value : "pause";
    }

    /** Returns the paths in the container that a label lists. */
    List<String> listed(SkepLabel label) {
        return MountLabels.entries(labels, label.key()).stream()
                .map(String::strip)
                .filter(entry -> !entry.isEmpty())
                .map(MountLabels::normalized)
                .toList();
    }
}
