package io.skep.imageupdate;

import io.skep.common.ControlCharacters;
import io.skep.common.UpdatedImages;
import io.skep.control.image.WatchedService;
import io.skep.control.model.ProtoTimes;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.distribution.RegistryCredentials;
import io.skep.image.distribution.RegistryException;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciPlatform;
import io.skep.image.oci.Reference;
import io.skep.wire.ImageCandidate;
import io.skep.wire.ImageCheck;
import io.skep.wire.Platform;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks the services of one repository for newer images, and sends no request twice. It fetches a manifest only for a
 * digest that it has not seen, because registries count that as a pull.
 */
final class RepositoryProbe {
    /** How many of the newest tags are searched for one with the required platforms. */
    private static final int SEARCHED_TAGS_MAX = 3;
    /** Earlier candidates stay until they reach the minimum age. The newest of them give way at this limit. */
    private static final int AGING_TAGS_MAX = 6;

    private static final int PLATFORMS_MAX = 32;
    private static final int PLATFORM_BYTES_MAX = 40;
    private static final int ERROR_LENGTH_MAX = 400;
    private static final int TOO_MANY_REQUESTS = 429;
    private static final Duration PAUSE_DEFAULT = Duration.ofHours(1);
    private static final Duration PAUSE_MIN = Duration.ofMinutes(1);
    private static final Duration PAUSE_MAX = Duration.ofDays(1);

    private final DistributionClient registries;
    private final Instant now;
    private final Duration pause;
    private final Map<String, String> digests = new HashMap<>();
    private final Map<String, List<Platform>> platforms = new HashMap<>();
    private @Nullable Repository repository;
    private @Nullable List<String> tags;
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
                .addAllCandidates(watched.isChecked() ? last.getCandidatesList() : List.of());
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
                repository = registries.forPull(
                        Reference.parse(watched.image()), RegistryCredentials.parse(watched.registryAuth()));
            }
            findCandidates(repository, watched, check);
        } catch (IOException e) {
            recordFailure(check, e, last.getOutages());
        } catch (IllegalArgumentException e) {
            check.setError(errorText(e));
        }
        return check.build();
    }

    private void findCandidates(Repository source, WatchedService watched, ImageCheck.Builder check)
            throws IOException, InterruptedException {
        String currentTag = UpdatedImages.tag(watched.image());
        if (check.getCurrentDigest().isEmpty()) {
            check.setCurrentDigest(digest(source, currentTag));
        }
        List<String> range = new ArrayList<>();
        if (watched.policy().hasRange(currentTag)) {
            tags = tags != null ? tags : source.tags();
            range.addAll(watched.policy().successors(currentTag, tags));
        }
        range.add(currentTag);
        List<ImageCandidate> known = watched.watch().getCheck().getCandidatesList();
        List<String> aging = agingTags(watched, known);
        List<ImageCandidate> found = new ArrayList<>();
        boolean suitable = false;
        for (int i = 0; i < range.size(); i++) {
            String tag = range.get(i);
            if ((suitable || i >= SEARCHED_TAGS_MAX) && !aging.contains(tag)) {
                continue;
            }
            String digest = digest(source, tag);
            if (digest.equals(check.getCurrentDigest()) && !digest.isEmpty()) {
                break;
            }
            if (!digest.isEmpty()) {
                found.add(
                        candidate(source, UpdatedImages.repository(watched.image()) + ":" + tag + "@" + digest, known));
                suitable |= watched.missingPlatforms(found.getLast()).isEmpty();
            } else if (range.size() == 1) {
                check.setError("the registry has no tag " + tag);
            }
        }
        check.clearCandidates().addAllCandidates(found);
    }

    /** Returns the tags of the earlier candidates, down to the first that makes the older ones irrelevant. */
    private List<String> agingTags(WatchedService watched, List<ImageCandidate> known) {
        List<String> aging = new ArrayList<>();
        for (ImageCandidate each : known) {
            aging.add(UpdatedImages.tag(each.getImage()));
            if (watched.hasTried(each.getImage())
                    || (!watched.policy().matureAt(each).isAfter(now)
                            && watched.missingPlatforms(each).isEmpty())) {
                break;
            }
        }
        return aging.subList(Math.max(0, aging.size() - AGING_TAGS_MAX), aging.size());
    }

    /** Returns an empty string for a tag that does not exist. */
    private String digest(Repository source, String tag) throws IOException, InterruptedException {
        String digest = digests.get(tag);
        if (digest == null) {
            try {
                digest = source.digestOf(tag);
            } catch (RegistryException e) {
                if (e.kind() != RegistryException.Kind.NOT_FOUND) {
                    throw e;
                }
                digest = "";
            }
            digests.put(tag, digest);
        }
        return digest;
    }

    private ImageCandidate candidate(Repository source, String image, List<ImageCandidate> known)
            throws IOException, InterruptedException {
        for (ImageCandidate each : known) {
            if (each.getImage().equals(image)) {
                return ProtoTimes.instant(each.getFirstSeen()).isAfter(now)
                        ? each.toBuilder()
                                .setFirstSeen(ProtoTimes.timestamp(now))
                                .build()
                        : each;
            }
        }
        String digest = UpdatedImages.digest(image);
        List<Platform> supported = platforms.get(digest);
        if (supported == null) {
            supported = fetchPlatforms(source, digest)
                    .map(RepositoryProbe::platform)
                    .filter(each -> each.getSerializedSize() <= PLATFORM_BYTES_MAX)
                    .distinct()
                    .limit(PLATFORMS_MAX)
                    .toList();
            platforms.put(digest, supported);
        }
        return ImageCandidate.newBuilder()
                .setImage(image)
                .setFirstSeen(ProtoTimes.timestamp(now))
                .addAllPlatforms(supported)
                .build();
    }

    private static Stream<OciPlatform> fetchPlatforms(Repository source, String digest)
            throws IOException, InterruptedException {
        return switch (source.getManifest(digest).parse()) {
            case ImageDocument.Index index -> index.manifests().stream().flatMap(each -> each.platform().stream());
            case ImageDocument.Manifest manifest -> {
                try (Repository.Download download =
                        source.download(manifest.config().digest(), 0)) {
                    yield Stream.of(ImageConfig.parse(download.in().readNBytes(ImageConfig.BYTES_MAX))
                            .platform());
                }
            }
        };
    }

    private static Platform platform(OciPlatform image) {
        return Platform.newBuilder()
                .setOs(image.os())
                .setArchitecture(image.architecture().equals("arm") ? "arm/" + image.variant() : image.architecture())
                .build();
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
        if (failure instanceof RegistryException response
                && (response.status() == TOO_MANY_REQUESTS
                        || response.requestedPause().isPositive())) {
            Duration wanted = response.requestedPause().isZero() ? PAUSE_DEFAULT : response.requestedPause();
            check.setPauseSeconds((int) Math.clamp(wanted.toSeconds(), PAUSE_MIN.toSeconds(), PAUSE_MAX.toSeconds()));
        }
    }

    private static String errorText(Exception failure) {
        String text = String.valueOf(failure.getMessage());
        return ControlCharacters.escape(text.substring(0, Math.min(text.length(), ERROR_LENGTH_MAX)));
    }
}
