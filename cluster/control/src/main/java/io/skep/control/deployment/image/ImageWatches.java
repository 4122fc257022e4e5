package io.skep.control.deployment.image;

import io.skep.common.image.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.CommandException;
import io.skep.control.model.Rehearsal;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.ImageWatch;
import io.skep.wire.Service;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Keeps a service's {@link ImageWatch} in step with the commands that change the service. */
public final class ImageWatches {
    private static final int ATTEMPTS_MAX = 50;
    private static final int WATCHES_MAX = 500;

    private ImageWatches() {}

    /** Runs a command that creates or updates a service, validates its policy, and records its caller and image. */
    public static CommandResult tracking(Transaction transaction, Command command, Supplier<CommandResult> handler) {
        Service before =
                transaction.state().services().get(command.getUpdateService().getServiceId());
        CommandResult result = handler.get();
        ClusterState state = transaction.state();
        Service service =
                Objects.requireNonNull(state.services().get(result.getService().getId()));
        ImageUpdatePolicy policy = validPolicy(state, before, service);
        if (policy == null || Rehearsal.isActive(state)) {
            return result;
        }
        ImageWatch known = state.imageWatches().get(service.getId());
        if (known == null && state.imageWatches().size() >= WATCHES_MAX) {
            throw new CommandException(
                    CommandException.Code.INVALID_ARGUMENT,
                    "the limit of " + WATCHES_MAX + " services with the label " + SkepLabel.UPDATE.key()
                            + " is reached; remove it from another service");
        }
        ImageWatch watch = updated(
                new WatchedService(
                        state,
                        service,
                        known != null
                                ? known
                                : ImageWatch.newBuilder().setId(service.getId()).build(),
                        policy),
                command,
                before == null || !before.getSpec().getAnnotations().containsLabels(SkepLabel.UPDATE.key()));
        if (!watch.equals(known)) {
            transaction.put(Kind.IMAGE_WATCH, watch);
        }
        return result;
    }

    private static @Nullable ImageUpdatePolicy validPolicy(
            ClusterState state, @Nullable Service before, Service after) {
        try {
            return ImageUpdatePolicy.parse(state, after.getSpec());
        } catch (CommandException e) {
            // Earlier releases stored any value.
            if (before != null
                    && state.imageWatches().get(after.getId()) == null
                    && ImageUpdatePolicy.labels(before.getSpec()).equals(ImageUpdatePolicy.labels(after.getSpec()))) {
                return null;
            }
            throw e;
        }
    }

    private static ImageWatch updated(WatchedService watched, Command command, boolean addsLabel) {
        ImageWatch.Builder watch = watched.watch().toBuilder();
        String scope = watched.policy().mode() + " " + UpdatedImages.repository(watched.image());
        if (addsLabel || !scope.equals(watch.getScope())) {
            watch.setScope(scope).clearOwner();
            if (command.hasCaller()) {
                watch.setOwner(command.getCaller());
            }
        }
        // The change may have fixed the cause.
        if (!watch.getCheck().getError().isEmpty() || watch.getCheck().getRejected()) {
            watch.setRequests(watch.getRequests() + 1);
        }
        return UpdatedImages.digest(watched.image()).isEmpty() || watched.wasDeployed(watched.image())
                ? watch.build()
                : withAttempt(watch.build(), watched.image(), "");
    }

    /** Records that an image is deployed, and forgets the oldest attempts beyond {@value #ATTEMPTS_MAX}. */
    public static ImageWatch withAttempt(ImageWatch watch, String image, String updateId) {
        String digest = UpdatedImages.digest(image);
        List<ImageWatch.Attempt> attempts = new ArrayList<>(watch.getAttemptsList());
        attempts.removeIf(attempt -> attempt.getDigest().equals(digest));
        attempts.add(ImageWatch.Attempt.newBuilder()
                .setDigest(digest)
                .setUpdateId(updateId)
                .build());
        return watch.toBuilder()
                .clearRejection()
                .clearAttempts()
                .addAllAttempts(attempts.subList(Math.max(0, attempts.size() - ATTEMPTS_MAX), attempts.size()))
                .build();
    }
}
