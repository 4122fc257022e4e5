package io.skep.control.data.rename;

import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Loop;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Objects;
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
            trackAll(state, mountedNames(state, before));
        } else if (event.before() instanceof StackUpdate before
                && event.after() instanceof StackUpdate after
                && after.hasFinishedAt()) {
            trackAll(state, requestedNames(before));
        }
    }

    private void trackAll(ClusterState state, Stream<String> names) {
        names.map(state.volumes()::get).filter(Objects::nonNull).forEach(this::track);
    }

    /** Returns the volumes of the services that a deployment may yet create or change. */
    private static Stream<String> requestedNames(StackUpdate update) {
        return update.hasFinishedAt()
                ? Stream.empty()
                : StackUpdates.specs(update)
                        .flatMap(spec ->
                                NamedMount.of(Service.newBuilder().setSpec(spec).build(), 1).stream())
                        .map(NamedMount::name);
    }

    /** Includes the previous spec, which a rollback returns to. */
    private static Stream<String> mountedNames(ClusterState state, Service service) {
        return Stream.of(
                        service,
                        service.toBuilder().setSpec(service.getPreviousSpec()).build())
                .flatMap(version -> NamedMount.ofAllSlots(state, version).stream())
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
                && state.stackUpdates().values().stream()
                        .flatMap(OldNameReaper::requestedNames)
                        .noneMatch(name::equals)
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
