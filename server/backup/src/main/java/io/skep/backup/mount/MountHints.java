package io.skep.backup.mount;

import io.skep.apitypes.finding.Hint;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.BackupLabels;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeSettings;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Builds the suggested commands that protect the mounts of one service. All of them preserve the existing data. */
final class MountHints {
    static final Hint PER_SLOT = new Hint(
            "give each replica a named volume with {{.Task.Slot}} in its name and the label io.skep.volume=pinned, and"
                    + " fill it with \"skep volume import\"",
            "");

    static final Hint ONE_NODE =
            new Hint("constrain the service to the node that has the data, which must run Skep", "");

    private final ClusterState state;
    private final Service service;

    MountHints(ClusterState state, Service service) {
        this.state = state;
        this.service = service;
    }

    Hint declareBackedUpElsewhere(String target) {
        return addToLabel(
                "if the data is backed up elsewhere, say so",
                SkepLabel.BACKUP_ELSEWHERE.key(),
                BackupLabels.targetsBackedUpElsewhere(service.getSpec()),
                target);
    }

    Hint declareDisposable(String target) {
        return addToLabel(
                "if the data is disposable, and needs no rollback after a failed update either, say so",
                SkepLabel.BACKUP_DISPOSABLE.key(),
                BackupLabels.disposableTargets(service.getSpec()),
                target);
    }

    List<Hint> pin(NamedMount mount) {
        VolumeSettings settings = VolumeRecords.settings(state);
        if (settings.getExemptList().contains(mount.name())) {
            return List.of();
        }
        if (settings.getPolicy() != VolumeSettings.Policy.PINNED && mount.followsPolicy(service.getSpec())) {
            return List.of(new Hint("pin the named volumes of all services", "skep volume policy pinned"));
        }
        String node = onlyNode();
        return List.of(
                node == null
                        ? PER_SLOT
                        : new Hint(
                                "pin it, which keeps all its tasks on that node",
                                "skep volume adopt " + ShellWords.quote(mount.name()) + " --node " + node));
    }

    List<Hint> backUpHostPath(MountData.HostPath host) {
        if (service.getSpec().hasReplicated() && !host.isBind()) {
            return List.of(new Hint(
                    "mount " + host.source() + " as a bind instead of a volume, and list its target in the label "
                            + SkepLabel.BACKUP_MOUNTS.key(),
                    ""));
        } else if (!service.getSpec().hasReplicated() || !host.isDataBind()) {
            return List.of(new Hint("copy the directory to a pinned volume with \"skep volume import\"", ""));
        }
        Hint label = listForBackup("back it up, which keeps the tasks on its node", host.target());
        return activeTasks().isEmpty() || onlyNode() != null ? List.of(label) : List.of(ONE_NODE, label);
    }

    List<Hint> backUpAnonymous(String target) {
        return List.of(
                service.getSpec().hasReplicated()
                        ? listForBackup(
                                "keep it through updates and back it up, which pins each task to its node", target)
                        : PER_SLOT);
    }

    Hint copyFromContainer() {
        return new Hint("save any data at that path with \"skep cp\", and then replace the task", update("--force"));
    }

    private Hint listForBackup(String text, String target) {
        return addToLabel(
                text,
                SkepLabel.BACKUP_MOUNTS.key(),
                BackupMounts.targets(service.getSpec().getAnnotations()),
                target);
    }

    private Hint addToLabel(String text, String label, List<String> listed, String target) {
        List<String> targets = new ArrayList<>(listed);
        targets.add(BackupLabels.cleanPath(target));
        return new Hint(
                text + inStackFile(),
                update("--label-add " + ShellWords.quote(label + "=" + String.join(",", targets))));
    }

    private String inStackFile() {
        return service.getSpec().getAnnotations().containsLabels(StackLabels.NAMESPACE)
                ? " (also add the label to the stack's file)"
                : "";
    }

    private String update(String options) {
        return "skep service update " + options + " " + name();
    }

    private String name() {
        return ShellWords.quote(DisplayFormat.serviceName(service));
    }

    private List<Task> activeTasks() {
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> !task.getNodeId().isEmpty() && !TaskStates.isTerminal(task))
                .toList();
    }

    /** Returns the quoted name of the Skep node that runs all tasks, or null. */
    private @Nullable String onlyNode() {
        List<String> ids =
                activeTasks().stream().map(Task::getNodeId).distinct().toList();
        Node node = ids.size() == 1 ? state.nodes().get(ids.getFirst()) : null;
        return node == null || !NodeCapabilities.isSkep(node) ? null : ShellWords.quote(DisplayFormat.name(node));
    }
}
