package io.skep.imageupdate;

import io.skep.control.deployment.image.ImageUpdatePlan;
import io.skep.control.deployment.image.WatchedService;
import io.skep.control.model.CommandException;
import io.skep.image.distribution.DistributionClient;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.ImageWatch;
import io.skep.wire.UpdateImageWatches;
import io.skep.wire.UpdateImageWatches.Install;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Does the most urgent work of an {@link ImageUpdatePlan}, and records the result in the cluster state. */
final class ImageUpdateStep {
    private static final Logger LOG = LoggerFactory.getLogger(ImageUpdateStep.class);

    private final DistributionClient registries;
    private final Consumer<Command> leader;

    ImageUpdateStep(DistributionClient registries, Consumer<Command> leader) {
        this.registries = registries;
        this.leader = leader;
    }

    /** Returns whether anything was due. */
    boolean run(ClusterState state, Instant now) throws InterruptedException {
        ImageUpdatePlan plan = new ImageUpdatePlan(state, now);
        if (!plan.obsolete().isEmpty()) {
            send(UpdateImageWatches.newBuilder().setPrune(UpdateImageWatches.Prune.getDefaultInstance()));
            return true;
        }
        Optional<Install> install = plan.nextInstall();
        if (install.isPresent()) {
            install(install.get());
            return true;
        }
        List<WatchedService> services = plan.nextCheck();
        if (services.isEmpty()) {
            return false;
        }
        RepositoryProbe probe = new RepositoryProbe(
                registries, now, plan.pause(services.getFirst().image()));
        UpdateImageWatches.Builder change = UpdateImageWatches.newBuilder();
        for (WatchedService each : services) {
            change.getCheckedBuilder()
                    .addWatches(ImageWatch.newBuilder().setId(each.id()).setCheck(probe.check(each)));
        }
        send(change);
        return true;
    }

    private void install(Install install) {
        try {
            send(UpdateImageWatches.newBuilder().setInstall(install));
            LOG.info("image updates: installing {}", install.getImage());
        } catch (CommandException e) {
            if (e.code() == CommandException.Code.UNAVAILABLE || e.code() == CommandException.Code.ALREADY_EXISTS) {
                throw e;
            }
            LOG.warn("image updates: cannot install {}: {}", install.getImage(), e.text());
            send(UpdateImageWatches.newBuilder()
                    .setRejected(UpdateImageWatches.Rejected.newBuilder()
                            .addAllServiceIds(install.getServiceIdsList())
                            .setReason(e.text())));
        }
    }

    private void send(UpdateImageWatches.Builder change) {
        leader.accept(Command.newBuilder()
                .setRequestId(UUID.randomUUID().toString())
                .setUpdateImageWatches(change)
                .build());
    }
}
