package io.skep.control.volume;

import io.skep.control.model.Loop;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Removes the record of a renamed volume's old name when no service can return to it. */
public final class OldNameReaper implements Loop {

    private final Set<String> oldNamesToCheck = new TreeSet<>();

    public OldNameReaper(ClusterState state) {
        state.volumes().values().forEach(this::track);
    }

    private void track(VolumeRecord volume) {
        if (!volume.getRenamedTo().isEmpty()) {
            oldNamesToCheck.add(volume.getName());
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.kind() == Kind.VOLUME) {

            if (event.after() instanceof VolumeRecord volume) {
                track(volume);
            }
        } else if (event.before() instanceof Service before && state.volumes().size() > 0) {
            mountedNames(state, before).map(state.volumes()::get).forEach(volume -> {
                if (volume != null) {
                    track(volume);
                }
            });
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
        oldNamesToCheck.forEach(name -> forgetIfUnused(transaction, name));
        oldNamesToCheck.clear();
    }

    private static void forgetIfUnused(Transaction transaction, String name) {
        ClusterState state = transaction.state();
        VolumeRecord volume = state.volumes().get(name);
        if (volume != null
                && VolumeRecords.isOnlyOldName(volume)
                && state.services().values().stream()
                        .flatMap(service -> mountedNames(state, service))
                        .noneMatch(name::equals)) {
            OldVolumeNames.forget(transaction, volume);
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
