package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.control.data.DataRecords;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.MountFault;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Reports the faults that nodes observe in the mounts of running tasks. */
final class MountFindings {
    private MountFindings() {}

    /** Returns one finding for each mount and node. */
    static List<Finding> of(ClusterState state, Service service) {
        Map<String, Finding> findings = new TreeMap<>();
        for (Task task : state.tasksOfService(service.getId())) {
            for (MountFault fault : task.getStatus().getContainer().getStorage().getFaultsList()) {
                Node node = state.nodes().get(task.getNodeId());
                Finding finding = node != null && TaskStates.isServing(task) ? describe(service, node, fault) : null;
                if (finding != null) {
                    String key = fault.getTarget() + " " + task.getNodeId();
                    findings.putIfAbsent(key, finding.withKey(key));
                }
            }
        }
        return List.copyOf(findings.values());
    }

    private static @Nullable Finding describe(Service service, Node node, MountFault fault) {
        String mount = fault.getTarget() + " ("
                + (fault.getSource().isEmpty() ? "a tmpfs" : DataRecords.title(fault.getSource())) + " on node "
                + DisplayFormat.name(node) + ")";
        String restart = "skep restart " + ShellWords.quote(DisplayFormat.serviceName(service));
        return switch (fault.getKind()) {
            case NO_SPACE ->
                warning(
                        FindingCode.MOUNT_FULL,
                        service,
                        "the file system of " + mount + " is full",
                        new Hint("free space there, or enlarge it", ""));
            case NO_INODES ->
                warning(
                        FindingCode.MOUNT_FULL,
                        service,
                        "the file system of " + mount + " is full: it has no inodes left",
                        new Hint("delete files there; each takes an inode, however small it is", ""));
            case READ_ONLY ->
                warning(
                        FindingCode.MOUNT_READ_ONLY,
                        service,
                        "the file system of " + mount + " has turned read-only",
                        new Hint(
                                "check the node's kernel log, repair the file system, mount it for writing, and start a new task",
                                restart),
                        new Hint("if that is intended, make the service's mount read-only", ""));
            case UNAVAILABLE ->
                warning(
                        FindingCode.MOUNT_FAILED,
                        service,
                        "the file system of " + mount + " has failed: " + fault.getDetail(),
                        new Hint(
                                "check its disk or server; if it has been mounted again, only a new task gets that mount",
                                restart));
            case DETACHED ->
                warning(
                        FindingCode.MOUNT_DETACHED,
                        service,
                        mount + " was unmounted or replaced on the host, and the task still has the former directory",
                        new Hint("when the host has the right files there, start a new task", restart));
            case BYPASSED ->
                isDisposable(service, fault.getTarget())
                        ? null
                        : warning(
                                FindingCode.MOUNT_BYPASSED,
                                service,
                                mount + " is empty, while the container's own layer grows in " + fault.getDetail()
                                        + "; those files are not backed up, and are lost with the task",
                                new Hint(
                                        "copy the files out of the container, and then correct the mount's target", ""),
                                new Hint(
                                        "if the mount holds nothing to keep, list it in the label "
                                                + SkepLabel.BACKUP_DISPOSABLE.key(),
                                        ""));
            case UNKNOWN, UNRECOGNIZED -> null;
        };
    }

    private static boolean isDisposable(Service service, String target) {
        return MountData.declared(service).stream()
                .anyMatch(data ->
                        data.isAt(target) && data.isDisposable(service.getSpec().getAnnotations()));
    }

    private static Finding warning(FindingCode code, Service service, String message, Hint... hints) {
        return new Finding(code, Finding.Severity.WARNING, FindingSubjects.of(service), message, hints);
    }
}
