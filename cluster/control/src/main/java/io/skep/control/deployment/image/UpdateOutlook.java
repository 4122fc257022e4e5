package io.skep.control.deployment.image;

import io.skep.apitypes.update.WatchedImage.WaitCode;
import io.skep.common.volume.ImageVolumeChange;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.volume.AutomaticUpdates;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.wire.ImageCandidate;
import io.skep.wire.ImageCheck;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.UpdateStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The next step for a watched service.
 *
 * @param image the newer image that the state is about, or empty
 * @param at when a waiting update becomes due, if that is known
 * @param waitCode why it waits, or null in another state
 */
public record UpdateOutlook(
        State state,
        String image,
        String detail,
        @Nullable Instant at,
        @Nullable WaitCode waitCode) {
    /** Each aborted update sends a notification, so retries are rare. */
    private static final Duration AFTER_ABORT = Duration.ofHours(20);

    public enum State {
        CHECKING,
        /** The policy allows no newer image. The detail names a release outside it. */
        CURRENT,
        /** The policy only notifies. */
        AVAILABLE,
        WAITING,
        DUE,
        UPDATING,
        /** The newest image lacks a platform. */
        UNSUITABLE,
        /** The newest image was deployed before, and failed or was rolled back. */
        SKIPPED,
        /** The check failed. */
        ERROR
    }

    private UpdateOutlook(State state, String image, String detail) {
        this(state, image, detail, null, null);
    }

    private UpdateOutlook(WaitCode code, String image, String reason) {
        this(State.WAITING, image, reason, null, code);
    }

    public static UpdateOutlook of(WatchedService watched, Instant now) {
        if (StackUpdates.isActive(watched.state(), watched.stack())) {
            return new UpdateOutlook(State.UPDATING, "", "");
        }
        return watched.needsCheck() ? new UpdateOutlook(State.CHECKING, "", "") : ofLastCheck(watched, now);
    }

    /** Ignores work in progress, so that a finding does not disappear during it. */
    public static UpdateOutlook ofLastCheck(WatchedService watched, Instant now) {
        ImageCheck check = watched.watch().getCheck();
        if (!watched.isChecked()) {
            return new UpdateOutlook(State.CHECKING, "", "");
        }
        if (!check.getError().isEmpty()) {
            return new UpdateOutlook(State.ERROR, "", check.getError());
        }
        if (check.getCandidatesCount() == 0) {
            return new UpdateOutlook(
                    State.CURRENT,
                    "",
                    watched.newerRelease()
                            .map(release -> release.getTag() + " is outside the policy")
                            .orElse(""));
        }
        List<ImageCandidate> usable = usable(watched, false);
        if (usable.isEmpty()) {
            return unusable(watched, check.getCandidates(0));
        }
        ImageUpdatePolicy policy = watched.policy();
        ImageCandidate next = usable.stream()
                .filter(each -> !policy.matureAt(each).isAfter(now))
                .findFirst()
                .orElseGet(() -> Collections.min(usable, Comparator.comparing(policy::matureAt)));
        // "skep update run" would install the newest one.
        for (ImageCandidate each : List.of(usable.getFirst(), next)) {
            ImageVolumeChange change = CandidateVolumes.change(watched, each.getImage());
            if (change.leavesData() && policy.isAutomatic()) {
                return new UpdateOutlook(WaitCode.DATA_PATH_CHANGED, each.getImage(), change.describe());
            }
        }
        if (policy.matureAt(next).isAfter(now)) {
            return waiting(
                    watched,
                    next.getImage(),
                    WaitCode.MINIMUM_AGE,
                    "younger than the minimum age",
                    policy.matureAt(next));
        }
        if (policy.isAutomatic()) {
            return scheduled(watched, next.getImage(), now);
        }
        ImageVolumeChange change = CandidateVolumes.change(watched, next.getImage());
        return new UpdateOutlook(State.AVAILABLE, next.getImage(), change.leavesData() ? change.describe() : "");
    }

    /**
     * Returns the images that can be installed, newest first. Those older than a tried one are left out: each would be
     * another outage, probably for the same cause.
     */
    public static List<ImageCandidate> usable(WatchedService watched, boolean retry) {
        return !watched.isChecked()
                ? List.of()
                : watched.watch().getCheck().getCandidatesList().stream()
                        .takeWhile(each -> retry || !watched.hasTried(each.getImage()))
                        .filter(each -> watched.missingPlatforms(each).isEmpty())
                        .toList();
    }

    private static UpdateOutlook unusable(WatchedService watched, ImageCandidate newest) {
        String image = newest.getImage();
        if (!watched.hasTried(image)) {
            return new UpdateOutlook(
                    State.UNSUITABLE,
                    image,
                    "not published for " + String.join(", ", watched.missingPlatforms(newest)));
        }
        if (StackUpdates.isActive(watched.state(), watched.stack())) {
            return new UpdateOutlook(State.UPDATING, "", "");
        }
        boolean failed = watched.updateTo(image)
                .filter(update -> update.getPhase() == StackUpdate.Phase.ROLLED_BACK
                        || update.getPhase() == StackUpdate.Phase.FAILED)
                .isPresent();
        return new UpdateOutlook(State.SKIPPED, image, failed ? "it failed before" : "it was tried before");
    }

    private static UpdateOutlook scheduled(WatchedService watched, String image, Instant now) {
        if (watched.watch().getPaused()) {
            return new UpdateOutlook(WaitCode.PAUSED, image, "paused since the restore, until skep update run");
        }
        Service service = watched.service();
        if (service.getStopped()) {
            return new UpdateOutlook(WaitCode.SERVICE_STOPPED, image, "the service is stopped");
        }
        if (service.getSpec().hasReplicated()
                && service.getSpec().getReplicated().getReplicas() == 0) {
            return new UpdateOutlook(WaitCode.NO_REPLICAS, image, "the service is scaled to 0");
        }
        UpdateStatus.UpdateState rolling = service.getUpdateStatus().getState();
        if (rolling == UpdateStatus.UpdateState.UPDATING || rolling == UpdateStatus.UpdateState.ROLLBACK_STARTED) {
            return new UpdateOutlook(WaitCode.ROLLING_UPDATE, image, "a rolling update is in progress");
        }
        if (watched.watch().getCheck().getRejected()) {
            return new UpdateOutlook(WaitCode.REJECTED, image, watched.watch().getRejection());
        }
        Instant retryAt = watched.abortedUpdate(image)
                .map(update -> ProtoTimes.instant(update.getFinishedAt()).plus(AFTER_ABORT))
                .orElse(now);
        if (retryAt.isAfter(now)) {
            return waiting(watched, image, WaitCode.ATTEMPT_ABORTED, "the last attempt was aborted", retryAt);
        }
        UpdateOutlook forWindow = waiting(watched, image, WaitCode.OUTSIDE_WINDOW, "outside the window", now);
        if (!now.equals(forWindow.at())) {
            return forWindow;
        }
        Activity blocker = AutomaticUpdates.blocker(watched.state(), watched.stack());
        return blocker == null
                ? new UpdateOutlook(State.DUE, image, "")
                : new UpdateOutlook(WaitCode.BUSY, image, blocker.title() + " is in progress");
    }

    private static UpdateOutlook waiting(
            WatchedService watched, String image, WaitCode code, String reason, Instant earliest) {
        UpdateWindow window = watched.policy().window();
        return new UpdateOutlook(
                State.WAITING,
                image,
                reason,
                window == null || !watched.policy().isAutomatic() ? earliest : window.firstOpen(earliest),
                code);
    }
}
