package io.skep.control.deployment.image;

import io.skep.common.image.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.ImageCandidate;
import io.skep.wire.ImageCheck;
import io.skep.wire.ImageWatch;
import io.skep.wire.Service;
import io.skep.wire.UpdateImageWatches.Install;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/** The checks and updates that are due in one state of the cluster. */
public final class ImageUpdatePlan {
    private static final Duration AFTER_OUTAGE = Duration.ofMinutes(5);
    private static final Duration CLOCK_TOLERANCE = Duration.ofMinutes(1);

    private final ClusterState state;
    private final Instant now;
    private final List<WatchedService> services;

    public ImageUpdatePlan(ClusterState state, Instant now) {
        this.state = state;
        this.now = now;
        this.services = WatchedService.all(state);
    }

    /** Returns the watches to remove. There are none during a safe update, which may restore their services. */
    public List<String> obsolete() {
        return state.stackUpdates().values().stream().anyMatch(update -> !update.hasFinishedAt())
                ? List.of()
                : state.imageWatches().values().stream()
                        .map(ImageWatch::getId)
                        .filter(id -> {
                            Service service = state.services().get(id);
                            return service == null
                                    || !service.getSpec().getAnnotations().containsLabels(SkepLabel.UPDATE.key());
                        })
                        .toList();
    }

    /** Returns the services to check next. They have one repository and login, so they share the requests. */
    public List<WatchedService> nextCheck() {
        List<WatchedService> idle = services.stream()
                .filter(each -> !StackUpdates.isActive(state, each.stack()))
                .toList();
        return idle.stream()
                .filter(this::isCheckDue)
                .min(Comparator.comparingLong(each -> each.needsCheck()
                        ? 0
                        : each.watch().getMeta().getVersion().getIndex()))
                .map(first -> idle.stream()
                        .filter(each ->
                                UpdatedImages.repository(each.image()).equals(UpdatedImages.repository(first.image()))
                                        && each.registryAuth().equals(first.registryAuth()))
                        .toList())
                .orElse(List.of());
    }

    private boolean isCheckDue(WatchedService watched) {
        ImageCheck check = watched.watch().getCheck();
        Duration delay = watched.policy().interval();
        if (check.getPauseSeconds() > 0) {
            delay = Duration.ofSeconds(check.getPauseSeconds());
        } else if (check.getOutages() > 0) {
            delay = Collections.min(List.of(delay, AFTER_OUTAGE.multipliedBy(check.getOutages())));
        }
        // An earlier release has not read the volumes of its candidates.
        boolean incomplete = check.getError().isEmpty()
                && !check.getCandidatesList().stream().allMatch(ImageCandidate::hasVolumes);
        return incomplete || watched.needsCheck() || !remaining(check, delay).isPositive();
    }

    /** A check that is dated in the future delays nothing. */
    private Duration remaining(ImageCheck check, Duration delay) {
        Duration elapsed = Duration.between(ProtoTimes.instant(check.getCheckedAt()), now);
        return elapsed.plus(CLOCK_TOLERANCE).isNegative() ? Duration.ZERO : delay.minus(elapsed);
    }

    /** Returns how much longer the registry of an image wants no requests, or zero. */
    public Duration pause(String image) {
        return state.imageWatches().values().stream()
                .map(ImageWatch::getCheck)
                .filter(check -> check.getPauseSeconds() > 0
                        && UpdatedImages.registry(check.getImage()).equals(UpdatedImages.registry(image)))
                .map(check -> remaining(check, Duration.ofSeconds(check.getPauseSeconds())))
                .filter(Duration::isPositive)
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO);
    }

    /** Returns the next automatic update. They run one at a time, so that none fails for the load of the others. */
    public Optional<Install> nextInstall() {
        if (services.stream().anyMatch(each -> StackUpdates.begun(state, each.service()) != null)) {
            return Optional.empty();
        }
        for (WatchedService first : services) {
            UpdateOutlook outlook = UpdateOutlook.of(first, now);
            if (outlook.state() == UpdateOutlook.State.DUE
                    && pause(first.image()).isZero()
                    && siblings(first).noneMatch(WatchedService::needsCheck)
                    && siblings(first)
                            .noneMatch(each -> CandidateVolumes.change(each, outlook.image())
                                    .leavesData())
                    && !isCheckDue(first)) {
                return Optional.of(Install.newBuilder()
                        .setAutomatic(true)
                        .setImage(outlook.image())
                        .addAllServiceIds(siblings(first)
                                .filter(each -> UpdateOutlook.of(each, now).equals(outlook))
                                .map(WatchedService::id)
                                .toList())
                        .build());
            }
        }
        return Optional.empty();
    }

    /** Returns the update to a service's newest image, whatever the window and the minimum age. */
    public Optional<Install> installNow(WatchedService first, boolean retry) {
        Function<WatchedService, Optional<String>> newest =
                each -> UpdateOutlook.usable(each, retry).stream().findFirst().map(ImageCandidate::getImage);
        return newest.apply(first)
                .map(image -> Install.newBuilder()
                        .setImage(image)
                        .addAllServiceIds(siblings(first)
                                .filter(each -> each.policy().isAutomatic()
                                                == first.policy().isAutomatic()
                                        && newest.apply(each).equals(Optional.of(image)))
                                .map(WatchedService::id)
                                .toList())
                        .build());
    }

    /** An application and its workers share a schema, so the services of a stack move to an image together. */
    private Stream<WatchedService> siblings(WatchedService first) {
        return services.stream().filter(each -> each.stack().equals(first.stack()));
    }
}
