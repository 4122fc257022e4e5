package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.update.WatchedImage;
import io.skep.common.Times;
import io.skep.common.image.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.control.deployment.image.UpdateOutlook;
import io.skep.control.deployment.image.WatchedService;
import io.skep.control.model.Rehearsal;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ImageCheck;
import io.skep.wire.NewerRelease;
import io.skep.wire.Service;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Reports available images, and checks and updates that cannot proceed. A safe update reports its own failure. */
public final class ImageUpdateFindings {
    private static final int OUTAGES_TOLERATED = 2;
    /** Many owners stay on a major version for years, so the notice must not last that long. */
    private static final Duration NEWER_RELEASE_SHOWN = Duration.ofDays(7);

    private ImageUpdateFindings() {}

    public static List<Finding> of(ClusterState state, ClusterState visible, Instant now) {
        if (Rehearsal.isActive(state)) {
            return List.of();
        }
        List<Finding> findings = new ArrayList<>();
        Map<String, String> outages = new TreeMap<>();
        for (WatchedService watched : WatchedService.all(state)) {
            if (visible.services().get(watched.id()) == null) {
                continue;
            }
            if (watched.watch().getPaused() && watched.policy().isAutomatic()) {
                findings.add(new Finding(
                                FindingCode.IMAGE_UPDATES_PAUSED,
                                Severity.WARNING,
                                FindingSubjects.of(watched.service()),
                                "image updates are paused, because the cluster was restored to an earlier time",
                                new Hint("see what would be installed", "skep update ls --check"),
                                new Hint("install it, and resume", "skep update run " + watched.name()))
                        .withKey("paused"));
            }
            watched.newerRelease()
                    .filter(release ->
                            now.isBefore(Times.of(release.getFirstSeen()).plus(NEWER_RELEASE_SHOWN)))
                    .ifPresent(release -> findings.add(of(watched, release)));
            ImageCheck check = watched.watch().getCheck();
            if (check.getOutages() > OUTAGES_TOLERATED) {
                outages.putIfAbsent(UpdatedImages.registry(check.getImage()), check.getError());
            } else if (check.getOutages() == 0) {
                of(watched, UpdateOutlook.ofLastCheck(watched, now)).ifPresent(findings::add);
            }
        }
        for (Service service : visible.services().values()) {
            // An earlier release stored the label, or a rollback created the service again.
            if (service.getSpec().getAnnotations().containsLabels(SkepLabel.UPDATE.key())
                    && state.imageWatches().get(service.getId()) == null) {
                findings.add(notice(
                                FindingCode.IMAGE_LABEL_INACTIVE,
                                FindingSubjects.of(service),
                                "the label " + SkepLabel.UPDATE.key() + " is not in effect",
                                new Hint(
                                        "check its value, and confirm it with any update",
                                        "skep service update " + DisplayFormat.serviceName(service)))
                        .withKey("inactive"));
            }
        }
        outages.forEach((registry, error) -> findings.add(new Finding(
                        FindingCode.IMAGE_REGISTRY_UNREACHABLE,
                        Severity.WARNING,
                        Subject.CLUSTER,
                        "failed to check " + registry + " for newer images",
                        List.of(error),
                        List.of(new Hint(
                                "check that the managers reach the registry; if it limits requests, log in or raise "
                                        + SkepLabel.UPDATE_INTERVAL.key(),
                                "skep update ls --check")))
                .withKey(registry)));
        return findings;
    }

    private static Finding of(WatchedService watched, NewerRelease release) {
        return notice(
                        FindingCode.IMAGE_OUTSIDE_POLICY,
                        FindingSubjects.of(watched.service()),
                        UpdatedImages.repository(watched.image()) + ":" + release.getTag()
                                + " is available, but outside the update policy",
                        new Hint("if you want it, read its release notes, then change the service's image", ""))
                .withKey("release " + release.getLine());
    }

    private static Optional<Finding> of(WatchedService watched, UpdateOutlook outlook) {
        Subject subject = FindingSubjects.of(watched.service());
        String image = UpdatedImages.shortName(outlook.image());
        String run = "skep update run " + watched.name();
        String rejection = watched.watch().getRejection();
        if (outlook.waitCode() == WatchedImage.WaitCode.DATA_PATH_CHANGED) {
            return Optional.of(warning(
                            FindingCode.IMAGE_UPDATE_WAITING,
                            subject,
                            "the update to " + image + " waits, because it would leave data behind",
                            outlook.detail(),
                            new Hint("read its release notes and migrate the data, or update without it", run))
                    .withKey("data"));
        }
        return Optional.ofNullable(
                switch (outlook.state()) {
                    case CHECKING, CURRENT, UPDATING -> null;
                    case AVAILABLE ->
                        notice(
                                        FindingCode.IMAGE_AVAILABLE,
                                        subject,
                                        image + " is available"
                                                + (outlook.detail().isEmpty() ? "" : "; " + outlook.detail()),
                                        new Hint("install it", run))
                                .withKey(image);
                    case UNSUITABLE ->
                        notice(
                                        FindingCode.IMAGE_UNSUITABLE,
                                        subject,
                                        image + " is skipped: " + outlook.detail(),
                                        new Hint(
                                                "wait for the publisher, or keep the service off those nodes with a constraint",
                                                ""))
                                .withKey("platforms " + image);
                    case SKIPPED ->
                        notice(
                                        FindingCode.IMAGE_SKIPPED,
                                        subject,
                                        image + " is skipped: " + outlook.detail(),
                                        new Hint("wait for the next version, or try this one again", run + " --retry"))
                                .withKey("skipped")
                                .silent();
                    case WAITING, DUE ->
                        rejection.isEmpty()
                                ? null
                                : warning(
                                                FindingCode.IMAGE_UPDATE_REJECTED,
                                                subject,
                                                "cannot be updated to " + image,
                                                rejection,
                                                new Hint("fix the cause, then update it", run))
                                        .withKey("rejected");
                    case ERROR ->
                        warning(
                                        FindingCode.IMAGE_CHECK_FAILED,
                                        subject,
                                        "failed to check for a newer image",
                                        outlook.detail(),
                                        checkHint(watched))
                                .withKey("check");
                });
    }

    private static Hint checkHint(WatchedService watched) {
        if (watched.ownerDenial() == null) {
            return new Hint(
                    "check the image's name; for a private one, run skep registry login and store the login",
                    "skep service update --with-registry-auth " + watched.name());
        }
        return new Hint(
                "restore the permissions of the user who set the label, or set it again yourself",
                "skep service update --label-rm " + SkepLabel.UPDATE.key() + " " + watched.name()
                        + "\nskep service update --label-add " + SkepLabel.UPDATE.key() + "="
                        + watched.policy().mode() + " " + watched.name());
    }

    private static Finding notice(FindingCode code, Subject subject, String message, Hint hint) {
        return new Finding(code, Severity.NOTICE, subject, message, hint);
    }

    private static Finding warning(FindingCode code, Subject subject, String message, String cause, Hint hint) {
        return new Finding(code, Severity.WARNING, subject, message, List.of(cause), List.of(hint));
    }
}
