package io.skep.control.data.protect;

import io.skep.control.data.backup.RestoreTarget;
import io.skep.control.data.replica.SyncSupport;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataMeasurement;
import io.skep.wire.Node;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.ProtectionSettings.Method;
import io.skep.wire.VolumeRecord;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The method that suits a volume. {@link AppMethod} makes one of these for a whole app.
 *
 * @param method AUTO if it cannot be chosen yet
 * @param reason why it is not SYNC
 */
public record MethodChoice(Method method, String reason) {
    static final MethodChoice UNMEASURED = open("waiting for its node to measure it");
    static final MethodChoice DEPLOYING = open("waiting for the deployment to end");
    static final MethodChoice OTHER_DATA = open("waiting for the method of the app's other data");
    private static final MethodChoice UNTRIED = open("waiting for the nodes to try DRBD");

    /** Above this, files other than a database's count as a library, which changes little and is costly to convert. */
    private static final long LIBRARY_BYTES = 64L << 30;

    /** Returns whether the choice will be made without the owner's help. */
    public boolean isPending() {
        return equals(UNMEASURED) || equals(DEPLOYING) || equals(OTHER_DATA) || equals(UNTRIED);
    }

    static MethodChoice open(String reason) {
        return new MethodChoice(Method.AUTO, reason);
    }

    static MethodChoice periodic(String reason) {
        return new MethodChoice(Method.PERIODIC, reason);
    }

    /** Chooses for a volume. One that is new, so that no node knows it yet, needs no conversion. */
    static MethodChoice of(ClusterState state, VolumeRecord volume, ProtectionSettings settings, boolean isNew) {
        MethodChoice byNodes = byNodes(state, volume, settings);
        if (byNodes.method == Method.AUTO) {
            return byNodes;
        } else if (!volume.getHostPath().isEmpty()) {
            return periodic("it stays in place");
        } else if (byNodes.method == Method.PERIODIC || isNew) {
            return byNodes;
        } else if (StackUpdates.isActive(state, volume.getStack())) {
            // A conversion restarts the tasks, which may be migrating their data.
            return DEPLOYING;
        } else if (settings.getMethod() == Method.SYNC || volume.getProtection().hasConverted()) {
            return byNodes;
        } else if (!volume.getProtection().hasMeasurement()) {
            return UNMEASURED;
        }
        DataMeasurement data = volume.getProtection().getMeasurement();
        if (data.getDatabase().isEmpty() && (data.getPartial() || data.getSizeBytes() > LIBRARY_BYTES)) {
            return periodic("it is a large library");
        }
        return data.getFreeBytes() < 2 * data.getSizeBytes()
                ? periodic("its node lacks the space to convert it")
                : byNodes;
    }

    /** Returns the method that suits a volume's node and its possible standbys, whatever its data. */
    static MethodChoice byNodes(ClusterState state, VolumeRecord volume, ProtectionSettings settings) {
        Node owner = state.nodes().get(volume.getNodeId());
        if (volume.getAmbiguous()) {
            return open("several nodes have it; choose one with \"skep volume adopt " + volume.getName()
                    + " --node NODE\"");
        } else if (volume.getNodeId().isEmpty()) {
            return open("waiting for its first task");
        } else if (owner == null || !Nodes.isReady(state, owner.getId())) {
            return open("its node " + VolumeRecords.ownerName(state, volume) + " is down");
        } else if (!isCapable(owner)) {
            return open("its node " + DisplayFormat.name(owner) + " does not run Skep on Linux");
        }
        List<Node> capable = capable(state, settings, owner.getId());
        List<Node> standbys = capable.stream()
                .filter(node -> exclusion(state, volume, node) == null)
                .toList();
        Node available = capable.stream().filter(Nodes::isAvailable).findFirst().orElse(null);
        if (standbys.isEmpty() && available != null) {
            // The app cannot follow, but its data can.
            return periodic(exclusion(state, volume, available) + "; once that has changed, use --method sync");
        } else if (standbys.isEmpty()) {
            return open("no node can be its standby: "
                    + (capable.isEmpty()
                            ? "add a second Linux node with Skep"
                            : exclusion(state, volume, capable.getFirst())));
        } else if (settings.getMethod() == Method.PERIODIC) {
            return periodic("");
        } else if (settings.getMethod() == Method.AUTO
                && settings.getPausesOnlyUnattended()
                && !settings.hasAcceptedLoss()
                && !volume.getProtection().hasConverted()) {
            return periodic(
                    "a synchronous volume pauses the app while its node is cut off; to allow that, use --method sync");
        }
        List<Node> present = standbys.stream()
                .filter(node -> isStandbyOfStack(state, volume.getStack(), owner.getId(), node))
                .toList();
        boolean requested =
                settings.getMethod() == Method.SYNC || volume.getProtection().hasConverted();
        return between(owner, present.isEmpty() || requested ? standbys : present, settings);
    }

    private static MethodChoice between(Node owner, List<Node> standbys, ProtectionSettings settings) {
        String ofOwner = misfit(owner, settings);
        List<Node> suited = standbys.stream()
                .filter(node -> misfit(node, settings).isEmpty())
                .toList();
        if (!ofOwner.isEmpty() || suited.isEmpty()) {
            return periodic(ofOwner.isEmpty() ? misfit(standbys.getFirst(), settings) : ofOwner);
        }
        return SyncSupport.isTried(owner) && suited.stream().anyMatch(SyncSupport::isTried)
                ? new MethodChoice(Method.SYNC, "")
                : UNTRIED;
    }

    /** New data follows the standby that the stack has, instead of making it copy everything to another one. */
    static boolean isStandbyOfStack(ClusterState state, String stack, String ownerId, Node node) {
        return state.volumes().values().stream()
                .anyMatch(other -> other.getNodeId().equals(ownerId)
                        && other.getStack().equals(stack)
                        && List.of(
                                        Replicas.pair(other).getStandbyId(),
                                        other.getPeriodic()
                                                .getCopy()
                                                .getLocation()
                                                .getNodeId())
                                .contains(node.getId()));
    }

    private static String misfit(Node node, ProtectionSettings settings) {
        String problem = SyncSupport.problem(node);
        String why = problem != null || settings.getMethod() == Method.SYNC ? problem : SyncSupport.drawback(node);
        return why == null ? "" : "node " + DisplayFormat.name(node) + ": " + why;
    }

    private static @Nullable String exclusion(ClusterState state, VolumeRecord volume, Node node) {
        return Nodes.isReady(state, node.getId())
                ? RestoreTarget.exclusion(state, volume.getName(), node)
                : "node " + DisplayFormat.name(node) + " is down";
    }

    /** Returns the nodes that could keep a copy of one node's data, by name. */
    static List<Node> capable(ClusterState state, ProtectionSettings settings, String ownerId) {
        Node chosen = ProtectionOptions.standby(state, settings);
        return (chosen == null || chosen.getId().equals(ownerId) ? state.nodes().values().stream() : Stream.of(chosen))
                .filter(node -> !node.getId().equals(ownerId) && isCapable(node))
                .sorted(Comparator.comparing((Node node) -> DisplayFormat.name(node))
                        .thenComparing(Node::getId))
                .toList();
    }

    private static boolean isCapable(Node node) {
        return Replicas.unsupported(node) == null;
    }
}
