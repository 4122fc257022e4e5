package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.MountLabels;
import io.skep.common.volume.OldDataAdvice;
import io.skep.control.data.DataRecords;
import io.skep.control.data.DataUsers;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.DataMount;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.SetAsideRecords;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.ConvertedBinds;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reports the {@link MountFindings} and a service that has failed over without its data, and gives notice of data that
 * no service uses and of second copies. At most {@value #FINDINGS_MAX} of each severity.
 */
public final class DataFindings {
    private static final int FINDINGS_MAX = 100;

    private final ClusterState state;
    private final ClusterState visible;
    private final List<Finding> notices = new ArrayList<>();

    private DataFindings(ClusterState state, ClusterState visible) {
        this.state = state;
        this.visible = visible;
    }

    /** Returns the findings and notices about the data in {@code visible}, the caller's view of the state. */
    public static List<Finding> of(ClusterState state, ClusterState visible) {
        return Stream.concat(
                        visible.services().values().stream()
                                .flatMap(service -> MountFindings.of(state, service).stream())
                                .limit(FINDINGS_MAX),
                        ofRecords(state, visible).stream())
                .toList();
    }

    private static List<Finding> ofRecords(ClusterState state, ClusterState visible) {
        Set<String> sources = new TreeSet<>();
        visible.dataRecords().values().forEach(data -> sources.add(data.getSource()));
        visible.volumes().values().stream()
                .filter(volume -> !ProtectedProjects.includes(volume))
                .forEach(volume -> sources.add(volume.getName()));
        if (sources.isEmpty()) {
            return List.of();
        }
        DataFindings findings = new DataFindings(state, visible);
        Set<String> mounted = mounted(state);
        for (String source : sources) {
            if (findings.notices.size() >= FINDINGS_MAX) {
                break;
            } else if (mounted.contains(source)) {
                findings.addSecondCopies(source);
            } else {
                findings.addUnused(source);
            }
        }
        return Stream.concat(
                        sources.stream()
                                .flatMap(source -> abandoned(visible, source).stream())
                                .limit(FINDINGS_MAX),
                        findings.notices.stream().limit(FINDINGS_MAX))
                .toList();
    }

    /** Returns the volumes and host paths that any service mounts, also read-only or without tasks. */
    private static Set<String> mounted(ClusterState state) {
        Set<String> sources = new HashSet<>(DataUsers.serviceNames(state).keySet());
        for (Service service : state.services().values()) {
            DataMount.of(service, 1).forEach(mount -> sources.add(mount.source()));
            for (MountData data : MountData.declared(service)) {
                if (data instanceof MountData.HostPath host) {
                    sources.add(host.path());
                }
            }
        }
        return sources;
    }

    /** Returns a warning for each copy of a source that a running service has left although nobody asked for that. */
    static List<Finding> abandoned(ClusterState visible, String source) {
        List<Finding> findings = new ArrayList<>();
        for (DataUse left : DataRecords.uses(visible, source)) {
            DataUse current = left.getState() == DataUse.State.ABANDONED ? successor(visible, source, left) : null;
            Service service = current == null ? null : visible.services().get(current.getServiceId());
            if (current != null
                    && service != null
                    && !BackupMounts.listsAsDisposable(service.getSpec().getAnnotations(), left.getTarget())) {
                String node = DataRecords.nodeName(visible, left);
                findings.add(new Finding(
                                FindingCode.DATA_ABANDONED,
                                Severity.WARNING,
                                FindingSubjects.of(service),
                                "runs on node " + DataRecords.nodeName(visible, current) + " without the data that "
                                        + left.getTarget() + " had on node " + node,
                                List.of(DataRecords.title(source) + " is not pinned, so each node has its own"),
                                List.of(
                                        useCopy(source, left.getService(), node),
                                        new Hint(
                                                "or go on without it",
                                                "skep volume release " + ShellWords.quote(source))))
                        .withKey(source + " " + left.getNodeId()));
            }
        }
        return findings;
    }

    /** Returns the use by which the same mount now uses another node's copy, or null. */
    private static @Nullable DataUse successor(ClusterState visible, String source, DataUse left) {
        return DataRecords.uses(visible, source).stream()
                .filter(use ->
                        DataRecords.isActive(use) && DataMount.Key.of(use).equals(DataMount.Key.of(left)))
                .findFirst()
                .orElse(null);
    }

    private static Hint useCopy(String source, String service, String node) {
        return new Hint(
                "return to the copy on " + node + ", without the writes made since",
                DataRecords.isHostPath(source)
                        ? "skep service update --constraint-add " + ShellWords.quote("node.hostname==" + node) + " "
                                + ShellWords.quote(service)
                        : "skep volume adopt " + source + " --node " + ShellWords.quote(node));
    }

    private void addSecondCopies(String source) {
        VolumeRecord volume = visible.volumes().get(source);
        Set<String> reported = new HashSet<>();
        if (volume != null) {
            reported.add(volume.getNodeId());
            // What a periodic copy keeps has its own findings, and its own way back.
            reported.add(volume.getPeriodic().getHomeId());
            reported.add(PeriodicCopies.set(volume).getTarget().getNodeId());
            for (StaleCopy copy : volume.getStaleCopiesList()) {
                // The copy that a move has left behind expires by itself.
                if (reported.add(copy.getNodeId()) && !copy.hasExpiresAt()) {
                    addSecondCopy(source, "", copy.getNodeId());
                }
            }
        }
        List<DataUse> uses = DataRecords.uses(visible, source);
        uses.stream().filter(DataRecords::isLatestCopy).forEach(use -> reported.add(use.getNodeId()));
        for (DataUse use : uses) {
            VolumeRecord pinning = DataRecords.pinning(state, source, use);
            if (use.getState() == DataUse.State.RELEASED
                    && successor(visible, source, use) != null
                    && (pinning == null || !VolumeCopies.hasStaleCopy(pinning, use.getNodeId()))
                    && reported.add(use.getNodeId())) {
                addSecondCopy(source, use.getService(), use.getNodeId());
            }
        }
    }

    private void addSecondCopy(String source, String service, String nodeId) {
        Node node = state.nodes().get(nodeId);
        if (node == null || !Nodes.isReady(node)) {
            return;
        }
        String name = Nodes.name(state, nodeId);
        addNotice(
                FindingCode.DATA_SECOND_COPY,
                source,
                nodeId,
                "node " + name + " has a second copy, which no task uses",
                useCopy(source, service, name),
                isHostPath(source)
                        ? remove(source, " --node " + ShellWords.quote(name))
                        : new Hint("it " + OldDataAdvice.MAY_BE_NEWEST + "; " + OldDataAdvice.DISPOSAL, ""));
    }

    private void addUnused(String source) {
        VolumeRecord volume = visible.volumes().get(source);
        List<DataUse> uses = DataRecords.uses(visible, source).stream()
                .filter(use -> !use.getMissing())
                .toList();
        Set<String> nodes = new TreeSet<>();
        if (volume != null) {
            // The record of a backed-up bind is reported by its path.
            if (volume.hasHold() || state.dataRecords().get(volume.getHostPath()) != null) {
                return;
            }
            // It expires by itself, and may be the only copy of what a script has removed by mistake.
            if (SetAsideRecords.expiry(volume) != null) {
                return;
            }
            if (volume.getData() != VolumeRecord.Data.NEW || volume.getStaleCopiesCount() > 0) {
                nodes.addAll(VolumeRecords.holderNames(state, volume));
            }
        }
        uses.stream()
                .filter(use -> volume == null || !use.getPinned())
                .forEach(use -> nodes.add(DataRecords.nodeName(state, use)));
        if (nodes.isEmpty() || uses.stream().anyMatch(this::runsUnderCompose)) {
            return;
        }
        DataUse last = uses.isEmpty() ? null : uses.getLast();
        DataRecord data = visible.dataRecords().get(source);
        boolean shared =
                (data != null && data.getShared()) || (volume != null && volume.getKind() == VolumeRecord.Kind.SHARED);
        // Unpinned copies are deleted one at a time.
        boolean byNode = volume == null && !DataRecords.isHostPath(source) && nodes.size() > 1;
        addNotice(
                FindingCode.DATA_UNUSED,
                source,
                "",
                "no service uses its data" + (shared ? "" : " on " + names(nodes))
                        + (last == null ? "" : ", which was " + last.getTarget() + " of " + last.getService()),
                DataRecords.isHostPath(source) || volume == null
                        ? reuse(source)
                        : new Hint(
                                "to keep it, deploy a service that mounts it, or copy it to this computer",
                                "skep volume export " + source + " DIRECTORY"),
                remove(source, byNode ? " --node NODE" : ""));
    }

    private Hint reuse(String source) {
        return new Hint(
                ConvertedBinds.all(visible).stream()
                        .filter(volume -> MountLabels.isWithin(
                                source, volume.getProtection().getConverted().getHostPath()))
                        .map(volume -> "it was converted to volume " + volume.getName()
                                + "; delete its old data when you no longer need it")
                        .findFirst()
                        .orElse("to keep using it, deploy a service that mounts it"),
                "");
    }

    /** A stack that has left the cluster still uses its data. */
    private boolean runsUnderCompose(DataUse use) {
        Node node = state.nodes().get(use.getNodeId());
        return node != null && node.getDescription().getComposeProjectsList().contains(use.getStack());
    }

    private static String names(Set<String> nodes) {
        return nodes.size() > 3
                ? nodes.size() + " nodes"
                : (nodes.size() == 1 ? "node " : "nodes ") + String.join(", ", nodes);
    }

    private boolean isHostPath(String source) {
        VolumeRecord volume = state.volumes().get(source);
        return DataRecords.isHostPath(source)
                || (volume != null && !volume.getHostPath().isEmpty());
    }

    private Hint remove(String source, String options) {
        return new Hint(
                isHostPath(source)
                        ? "or forget it, which keeps the files"
                        : "only if you no longer need its data: delete it for good",
                "skep volume rm " + ShellWords.quote(source) + options);
    }

    private void addNotice(FindingCode code, String source, String key, String message, Hint... hints) {
        Subject subject = new Subject(DataRecords.isHostPath(source) ? "path" : "volume", source, source);
        notices.add(new Finding(code, Severity.NOTICE, subject, message, hints)
                .withKey(key)
                .silent());
    }
}
