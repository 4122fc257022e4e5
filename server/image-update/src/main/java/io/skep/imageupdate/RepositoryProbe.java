package io.skep.imageupdate;

import io.skep.common.image.UpdatedImages;
import io.skep.common.text.ControlCharacters;
import io.skep.control.deployment.image.WatchedService;
import io.skep.control.model.ProtoTimes;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.distribution.RegistryCredentials;
import io.skep.image.distribution.RegistryException;
import io.skep.image.oci.Reference;
import io.skep.wire.ImageCheck;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Checks the services of one repository for newer images. They share their requests, and a failure of the registry. */
final class RepositoryProbe {
    private static final int ERROR_LENGTH_MAX = 400;
    private static final int TOO_MANY_REQUESTS = 429;
    private static final Duration PAUSE_DEFAULT = Duration.ofHours(1);
    private static final Duration PAUSE_MIN = Duration.ofMinutes(1);
    private static final Duration PAUSE_MAX = Duration.ofDays(1);

    private final DistributionClient registries;
    private final Instant now;
    private final Duration pause;
    private @Nullable RepositoryReader repository;
    private @Nullable IOException registryFailure;

    /** @param pause how much longer the registry wants no requests */
    RepositoryProbe(DistributionClient registries, Instant now, Duration pause) {
        this.registries = registries;
        this.now = now;
        this.pause = pause;
    }

    /** Returns the new check. A failed one keeps the earlier candidates, with their ages. */
    ImageCheck check(WatchedService watched) throws InterruptedException {
        ImageCheck last = watched.watch().getCheck();
        ImageCheck.Builder check = ImageCheck.newBuilder()
                .setImage(watched.image())
                .setPolicy(watched.policy().mode())
                .setRequests(watched.watch().getRequests())
                .setCheckedAt(ProtoTimes.timestamp(now))
                .setCurrentDigest(
                        last.getImage().equals(watched.image())
                                ? last.getCurrentDigest()
                                : UpdatedImages.digest(watched.image()))
                .addAllCandidates(watched.isChecked() ? last.getCandidatesList() : List.of())
                .putAllBuildTimes(last.getBuildTimesMap());
        if (watched.isChecked() && last.hasNewerRelease()) {
            check.setNewerRelease(last.getNewerRelease());
        }
        if (last.getImage().equals(watched.image()) && last.hasCurrentVolumes()) {
            check.setCurrentVolumes(last.getCurrentVolumes());
        }
        String denial = watched.ownerDenial();
        if (denial != null) {
            return check.setError(denial).build();
        }
        if (pause.toSeconds() > 0) {
            return check.setError("the registry has asked for a pause in requests")
                    .setOutages(Math.max(1, last.getOutages()))
                    .setPauseSeconds((int) pause.toSeconds())
                    .build();
        }
        try {
            if (registryFailure != null) {
                throw registryFailure;
            }
            if (repository == null) {
                repository = new RepositoryReader(
                        registries.forPull(
                                Reference.parse(watched.image()), RegistryCredentials.parse(watched.registryAuth())),
                        now);
            }
            new ImageSearch(repository, watched, check, now).run();
        } catch (IOException e) {
            recordFailure(check, e, last.getOutages());
        } catch (IllegalArgumentException e) {
            check.setError(errorText(e));
        }
        return check.build();
    }

    private void recordFailure(ImageCheck.Builder check, IOException failure, int earlierOutages) {
        check.setError(errorText(failure));
        RegistryException.Kind kind =
                failure instanceof RegistryException response ? response.kind() : RegistryException.Kind.UNAVAILABLE;
        if (kind == RegistryException.Kind.UNAVAILABLE) {
            check.setOutages(earlierOutages + 1);
        }
        if (kind == RegistryException.Kind.UNAVAILABLE || kind == RegistryException.Kind.DENIED) {
            registryFailure = failure;
        }
        if (failure instanceof RegistryException response && asksForPause(response)) {
            Duration wanted = response.requestedPause().isZero() ? PAUSE_DEFAULT : response.requestedPause();
            check.setPauseSeconds((int) Math.clamp(wanted.toSeconds(), PAUSE_MIN.toSeconds(), PAUSE_MAX.toSeconds()));
        }
    }

    static boolean asksForPause(IOException failure) {
        return failure instanceof RegistryException response
                && (response.status() == TOO_MANY_REQUESTS
                        || response.requestedPause().isPositive());
    }

    private static String errorText(Exception failure) {
        String text = String.valueOf(failure.getMessage());
        return ControlCharacters.escape(text.substring(0, Math.min(text.length(), ERROR_LENGTH_MAX)));
    }
}
