package io.skep.control.volume;

import io.skep.control.model.Loop;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lets a rename begin once the tasks of both names have stopped, and fails one whose node is lost. It removes the
 * record of an old name when no service can return to it.
 *
 * <p>Once the node has been told to begin, only it knows which name has the data. So the rename then waits for a node
 * that is down.
 */
public final class VolumeRenameSupervisor implements Loop {
    /** The old names of the active renames. */
    private final Set<String> active = new TreeSet<>();

    private final Set<String> oldNamesToCheck = new TreeSet<>();
    private boolean changed;

    public VolumeRenameSupervisor(ClusterState state) {
        state.volumes().values().forEach(this::track);
    }

    private void track(VolumeRecord volume) {
        if (VolumeRenames.isSource(volume)) {
            active.add(volume.getName());
            changed = true;
        } else if (!volume.getRenamedTo().isEmpty()) {
            oldNamesToCheck.add(volume.getName());
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.kind() == Kind.VOLUME) {
            active.remove(event.id());
            if (event.after() instanceof VolumeRecord volume) {
                track(volume);
            }
        } else if (event.before() instanceof Service before && state.volumes().size() > 0) {
            mountedNames(state, before).map(state.volumes()::get).forEach(volume -> {
                if (volume != null) {
                    track(volume);
                }
            });
        } else if (!active.isEmpty()) {
            changed |= event.kind() == Kind.NODE
                    || (event.object() instanceof Task task && task.getVolumeClaimsCount() > 0);
        }
    }

    /** Includes the previous spec, which a rollback returns to. */
    private static Stream<String> mountedNames(ClusterState state, Service service) {
        return Stream.of(
                        service,
                        service.toBuilder().setSpec(service.getPreviousSpec()).build())
                .flatMap(version -> VolumeRecords.mounts(state, version).stream())
                .map(NamedMount::name);
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        if (changed) {
            changed = false;
            for (String name : List.copyOf(active)) {
                VolumeRecord volume = transaction.state().volumes().get(name);
                if (volume != null && VolumeRenames.isSource(volume)) {
                    advance(transaction, volume.getRename());
                }
            }
        }
        oldNamesToCheck.forEach(name -> forgetIfUnused(transaction, name));
        oldNamesToCheck.clear();
    }

    private static void advance(Transaction transaction, VolumeRename rename) {
        ClusterState state = transaction.state();
        Node node = state.nodes().get(rename.getNodeId());
        boolean stopping = rename.getPhase() == VolumeRename.Phase.STOPPING;
        if (node == null) {
            VolumeRenames.fail(transaction, rename, "its node was removed from the swarm");
        } else if (stopping && VolumeRenames.isDown(node)) {
            VolumeRenames.fail(transaction, rename, "node " + VolumeRecords.nodeName(state, node.getId()) + " is down");
        } else if (stopping
                && VolumeJobSupervisor.haveStopped(state, rename.getFrom())
                && VolumeJobSupervisor.haveStopped(state, rename.getTo())) {
            VolumeRenames.begin(transaction, rename);
        }
    }

    private static void forgetIfUnused(Transaction transaction, String name) {
        ClusterState state = transaction.state();
        VolumeRecord volume = state.volumes().get(name);
        if (volume != null
                && VolumeRecords.isOnlyOldName(volume)
                && state.services().values().stream()
                        .flatMap(service -> mountedNames(state, service))
                        .noneMatch(name::equals)) {
            transaction.remove(Kind.VOLUME, name);
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
