package io.skep.control.data.protect;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataUsers;
import io.skep.control.data.bind.BindSources;
import io.skep.control.data.ledger.HostPathSurvey;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Constraints;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataRecord;
import io.skep.wire.HostPathCopy;
import io.skep.wire.Node;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * What a task would need of one mount on another node.
 *
 * @param reason why it is not copied; empty if that goes without saying
 */
public record MountNeed(Service service, MountData data, Need need, String reason) {
    /** The kinds of need. */
    public enum Need {
        COPY,
        /** Each node has it, or the task can do without its data. */
        NOTHING,
        /** A node has yet to report on it. */
        UNKNOWN,
        /** It has data that Skep cannot copy. */
        STAYS
    }

    static List<MountNeed> of(ClusterState state, Service service, ProtectionSettings settings) {
        return MountData.of(state, service).stream()
                .map(data -> new MountNeed(service, data, Need.COPY, "").classify(state, settings))
                .toList();
    }

    /** Returns the records of the mount's data, one for each slot that has its own. */
    public List<VolumeRecord> records(ClusterState state) {
        return NamedMount.slotsWithData(state, service).stream()
                .flatMap(slot -> NamedMount.of(service, slot).stream())
                .filter(named -> named.mount().equals(data.mount()))
                .flatMap(named -> Stream.ofNullable(state.volumes().get(named.name()))
                        .filter(volume -> volume.getHostPath().equals(named.hostPath())))
                .distinct()
                .toList();
    }

    private MountNeed as(Need other, String why) {
        return new MountNeed(service, data, other, why);
    }

    private MountNeed classify(ClusterState state, ProtectionSettings settings) {
        List<VolumeRecord> records = records(state);
        boolean disposable = data.isDisposable(service.getSpec().getAnnotations());
        if (data.isEphemeral() || (disposable && (records.isEmpty() || isOnlyProtected()))) {
            return as(Need.NOTHING, data.isWritableData() ? "it is disposable" : "");
        } else if (records.stream().anyMatch(VolumeRecords::isShared)) {
            return as(Need.NOTHING, "it is on the cluster file system");
        } else if (TaskStates.isGlobal(service)) {
            return as(Need.NOTHING, data.isWritableData() ? "a global service has its own on each node" : "");
        }
        // A record ties the task to its node, so even disposable data has to follow.
        MountNeed found = switch (data) {
            case MountData.InMemory _, MountData.SystemFile _ -> as(Need.NOTHING, "");
            case MountData.External volume ->
                volume.isOnDevice()
                        ? as(
                                Need.STAYS,
                                "it is on a device of its node; mount that on the host, and bind a directory of it")
                        : as(Need.NOTHING, "a driver or a file server stores it");
            case MountData.Anonymous _ ->
                !records.isEmpty() || (data.isKeepable() && !TaskStates.isJob(service)) ? this : as(Need.NOTHING, "");
            case MountData.Named _ -> records.isEmpty() ? unpinned(state) : this;
            case MountData.HostPath host -> ofHost(state, host, settings, !records.isEmpty());
        };
        return found.need == Need.COPY && records.isEmpty() && data.target().contains(",")
                ? as(Need.STAYS, "its path in the container has a comma; use another one")
                : found;
    }

    private boolean isOnlyProtected() {
        return data instanceof MountData.HostPath host
                && !host.isRequested(service.getSpec().getAnnotations());
    }

    private MountNeed unpinned(ClusterState state) {
        NamedMount named = NamedMount.of(service, 1).stream()
                .filter(each -> each.mount().equals(data.mount()))
                .findFirst()
                .orElse(null);
        if (named == null) {
            return as(Need.STAYS, "its name differs by node or task; use {{.Task.Slot}} in it instead");
        } else if (VolumeRecords.settings(state).getExemptList().contains(named.name())) {
            return as(
                    Need.STAYS,
                    "it was created with a driver or options, and would be empty on a node that lacks it; declare them in the Compose file");
        }
        return named.hasSeveralWriters(service.getSpec())
                ? as(
                        Need.STAYS,
                        "several replicas write to it, so each node has its own; give the volume the label "
                                + SkepLabel.VOLUME.key() + "=pinned, or put {{.Task.Slot}} in its name")
                : this;
    }

    private MountNeed ofHost(
            ClusterState state, MountData.HostPath host, ProtectionSettings settings, boolean recorded) {
        DataRecord known =
                Objects.requireNonNullElse(state.dataRecords().get(host.path()), DataRecord.getDefaultInstance());
        List<HostPathCopy> copies = known.getCopiesList().stream()
                .filter(copy -> copy.hasState() && !copy.getStale())
                .toList();
        boolean ofProject = !MountLabels.projectDirectory(
                        service.getSpec().getAnnotations().getLabelsMap(), host.target())
                .isEmpty();
        Need otherwise = recorded || ofProject ? Need.STAYS : Need.NOTHING;
        if (known.getShared()
                || copies.stream().anyMatch(copy -> copy.getState().getShared())) {
            return as(otherwise, "it is on a network or FUSE file system, which Skep does not copy");
        } else if (!host.isFixed() || !MountLabels.isReplaceable(host.path())) {
            return host.isRemembered() || otherwise == Need.STAYS
                    ? as(Need.STAYS, "it belongs to the host's system; keep the data in a directory such as /srv/NAME")
                    : as(Need.NOTHING, "");
        } else if (host.providesMounts()) {
            return as(
                    Need.STAYS,
                    "with a shared propagation, the task may mount a file system there; remove that option, or list the mount in "
                            + SkepLabel.BACKUP_DISPOSABLE.key());
        } else if (!host.isBind()) {
            return as(
                    Need.STAYS,
                    "it is a volume with o=bind; mount the path itself, as " + host.path() + ":" + host.target());
        } else if (recorded || ofProject || isInCopiedPath(state, host)) {
            return this;
        } else if (copies.isEmpty() && service.getSpec().getAnnotations().containsLabels(StackLabels.NAMESPACE)) {
            return as(Need.UNKNOWN, "waiting for its first task");
        } else if (copies.stream().anyMatch(copy -> copy.getState().getTemporary())) {
            return as(Need.NOTHING, "a reboot empties it");
        } else if (!host.isWritableData()) {
            return readOnly(state, known, copies, settings);
        }
        return copies.size() > 1 && service.getSpec().getReplicated().getReplicas() > 1
                ? as(Need.STAYS, "each node of its replicas has its own; use a volume with {{.Task.Slot}} in its name")
                : this;
    }

    /** A reader has to move with its writer. */
    private boolean isInCopiedPath(ClusterState state, MountData.HostPath host) {
        return state.volumes().values().stream()
                .anyMatch(volume -> !volume.getHostPath().isEmpty()
                        && !volume.getProtection().getStack().isEmpty()
                        && MountLabels.overlap(host.path(), volume.getHostPath())
                        && DataUsers.ofHostPath(state, volume).contains(service));
    }

    private MountNeed readOnly(
            ClusterState state, DataRecord known, List<HostPathCopy> copies, ProtectionSettings settings) {
        String usedId = copies.stream()
                .min(Comparator.comparing(copy -> !copy.getServicesList().contains(DisplayFormat.serviceName(service))))
                .map(HostPathCopy::getNodeId)
                .orElse("");
        List<Node> capable = MethodChoice.capable(state, settings, usedId);
        List<Node> present = capable.stream()
                .filter(node -> MethodChoice.isStandbyOfStack(state, StackUpdates.stackOf(service), usedId, node))
                .toList();
        // Several replicas that have the files on their own nodes need no standby.
        List<Node> standbys =
                present.isEmpty() || service.getSpec().getReplicated().getReplicas() > 1 ? capable : present;
        for (Node node : standbys) {
            if (!Constraints.match(Constraints.of(service.getSpec().getTask().getPlacement()), node)) {
                continue;
            }
            if (known.getHasFilesOrDefault(node.getId(), false)
                    || copies.stream()
                            .anyMatch(copy -> copy.getNodeId().equals(node.getId())
                                    && copy.getState().getHasFiles())) {
                return as(
                        Need.NOTHING, "it is only read, and node " + DisplayFormat.name(node) + " has files there too");
            }
        }
        return standbys.isEmpty()
                        || HostPathSurvey.questions(state, false).entrySet().stream()
                                .anyMatch(asked -> asked.getValue().contains(known.getSource())
                                        && !known.containsHasFiles(asked.getKey())
                                        && !BindSources.isMissing(state.nodes().get(asked.getKey()), known.getSource()))
                ? as(Need.UNKNOWN, "waiting for a standby to say whether it has these files")
                : this;
    }
}
