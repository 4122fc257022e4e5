package io.skep.control.command;

import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.CommandException;
import io.skep.control.model.Loop;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.PeriodicState;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.SequencedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Gives services the images that wrote the data which a failover has installed. That is an edit in their history. */
public final class FailoverImages implements Loop {
    private static final Logger LOG = LoggerFactory.getLogger(FailoverImages.class);

    private final CommandHandler commands;
    private final SequencedSet<String> volumes = new TreeSet<>();

    public FailoverImages(ClusterState state, CommandHandler commands) {
        this.commands = commands;
        state.volumes().values().forEach(this::track);
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.after() instanceof VolumeRecord volume) {
            track(volume);
        }
    }

    private void track(VolumeRecord volume) {
        if (volume.getPeriodic().getDueImagesCount() > 0) {
            volumes.add(volume.getName());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        while (!volumes.isEmpty()) {
            VolumeRecord volume = transaction.state().volumes().get(volumes.removeFirst());
            if (volume != null && volume.getPeriodic().getDueImagesCount() > 0) {
                PeriodicCopies.put(transaction, PeriodicCopies.with(volume, PeriodicState.Builder::clearDueImages));
                new TreeMap<>(volume.getPeriodic().getDueImagesMap())
                        .forEach((name, image) -> update(transaction, now, name, image));
            }
        }
    }

    private void update(Transaction transaction, Instant now, String name, String image) {
        Service service = transaction.state().services().byName(name);
        if (service == null) {
            return;
        }
        Command.Builder command = Command.newBuilder();
        command.getUpdateServiceBuilder()
                .setServiceId(service.getId())
                .setServiceVersion(service.getMeta().getVersion())
                .setSpec(service.getSpec())
                .getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .setImage(image);
        Transaction.Savepoint start = transaction.savepoint();
        try {
            var _ = commands.handle(transaction, now, command.build());
        } catch (CommandException e) {
            transaction.rollBack(start);
            LOG.warn("control: failed to return service {} to the image of its data: {}", name, e.text());
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
