package io.skep.imageupdate;

import io.skep.common.image.UpdatedImages;
import io.skep.common.image.VersionTag;
import io.skep.control.deployment.image.TagRange;
import io.skep.control.deployment.image.WatchedService;
import io.skep.control.model.ProtoTimes;
import io.skep.image.distribution.RegistryException;
import io.skep.image.oci.OciPlatform;
import io.skep.wire.ImageCandidate;
import io.skep.wire.ImageCheck;
import io.skep.wire.ImageVolumePaths;
import io.skep.wire.NewerRelease;
import io.skep.wire.Platform;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One check of one service: finds the images that its policy may install, and the newest release beyond them. It
 * fetches a manifest only for a digest that the last check has not seen, because registries count that as a pull.
 */
final class ImageSearch implements StrayTags.BuildTimes {
    /** How many of the newest tags are searched for one with the required platforms. */
    private static final int SEARCHED_TAGS_MAX = 3;
    /** Earlier candidates stay until they reach the minimum age. The newest of them give way at this limit. */
    private static final int AGING_TAGS_MAX = 6;

    private static final int STRAYS_MAX = 32;
    private static final int OUTSIDE_STRAYS_MAX = 8;
    private static final int BUILD_TIMES_MAX = 64;
    private static final int PLATFORMS_MAX = 32;
    private static final int PLATFORM_BYTES_MAX = 40;

    private final RepositoryReader source;
    private final WatchedService watched;
    private final ImageCheck.Builder check;
    private final Instant now;
    private final ImageCheck last;
    private final String currentTag;
    /** Those that this check has used. */
    private final Map<String, Long> buildTimes = new TreeMap<>();

    /** @param check receives the results; it keeps the earlier ones where the search fails */
    ImageSearch(RepositoryReader source, WatchedService watched, ImageCheck.Builder check, Instant now) {
        this.source = source;
        this.watched = watched;
        this.check = check;
        this.now = now;
        this.last = watched.watch().getCheck();
        this.currentTag = UpdatedImages.tag(watched.image());
    }

    void run() throws IOException, InterruptedException {
        if (check.getCurrentDigest().isEmpty()) {
            check.setCurrentDigest(source.digest(currentTag));
        }
        VersionTag version = VersionTag.parse(currentTag).orElse(null);
        if (version == null || watched.policy().mode().equals("digest")) {
            findCandidates(null);
            findNewerRelease(version, null);
        } else {
            TagRange range = rangeForUpdates(version);
            findCandidates(range);
            findNewerRelease(version, range);
        }
    }

    /** Returns null if the registry does not list its tags, and the policy can do without. */
    private @Nullable TagRange rangeForUpdates(VersionTag version) throws IOException, InterruptedException {
        try {
            return range(version);
        } catch (RegistryException e) {
            int fixed = watched.policy().mode().equals("patch") ? 2 : 1;
            if (version.numbers().size() > fixed || e.kind() == RegistryException.Kind.UNAVAILABLE) {
                throw e;
            }
            return null;
        }
    }

    private TagRange range(VersionTag version) throws IOException, InterruptedException {
        return new TagRange(watched.policy().mode(), version, source.tags());
    }

    private void findCandidates(@Nullable TagRange range) throws IOException, InterruptedException {
        List<VersionTag> successors = range == null ? List.of() : range.successors();
        StrayTags strays = range == null ? null : new StrayTags(range, successors, this);
        List<String> aging = agingTags();
        List<ImageCandidate> found = new ArrayList<>();
        boolean suitable = false;
        int searched = 0;
        for (int i = 0; i <= successors.size(); i++) {
            boolean own = i == successors.size();
            String tag = own ? currentTag : successors.get(i).text();
            if ((suitable || searched >= SEARCHED_TAGS_MAX) && !aging.contains(tag)) {
                continue;
            }
            if (!own && strays != null && strays.contains(successors.get(i))) {
                if (strays.lookups() > STRAYS_MAX) {
                    check.setError("more than " + STRAYS_MAX + " tags above " + currentTag
                            + " have much older images; choose a narrower policy");
                    break;
                }
                continue;
            }
            searched++;
            String digest = source.digest(tag);
            if (digest.equals(check.getCurrentDigest()) && !digest.isEmpty()) {
                break;
            }
            if (!digest.isEmpty()) {
                found.add(withVolumes(candidate(UpdatedImages.repository(watched.image()) + ":" + tag + "@" + digest)));
                suitable |= watched.missingPlatforms(found.getLast()).isEmpty();
            } else if (own && searched == 1) {
                check.setError("the registry has no tag " + tag);
            }
        }
        check.clearCandidates().addAllCandidates(found);
    }

    /** Returns the tags of the earlier candidates, down to the first that makes the older ones irrelevant. */
    private List<String> agingTags() {
        List<String> aging = new ArrayList<>();
        for (ImageCandidate each : last.getCandidatesList()) {
            aging.add(UpdatedImages.tag(each.getImage()));
            if (watched.hasTried(each.getImage())
                    || (!watched.policy().matureAt(each).isAfter(now)
                            && watched.missingPlatforms(each).isEmpty())) {
                break;
            }
        }
        return aging.subList(Math.max(0, aging.size() - AGING_TAGS_MAX), aging.size());
    }

    private ImageCandidate candidate(String image) throws IOException, InterruptedException {
        for (ImageCandidate each : last.getCandidatesList()) {
            if (each.getImage().equals(image)) {
                return ProtoTimes.instant(each.getFirstSeen()).isAfter(now)
                        ? each.toBuilder()
                                .setFirstSeen(ProtoTimes.timestamp(now))
                                .build()
                        : each;
            }
        }
        return ImageCandidate.newBuilder()
                .setImage(image)
                .setFirstSeen(ProtoTimes.timestamp(now))
                .addAllPlatforms(source.platforms(UpdatedImages.digest(image)).stream()
                        .map(ImageSearch::platform)
                        .filter(each -> each.getSerializedSize() <= PLATFORM_BYTES_MAX)
                        .distinct()
                        .limit(PLATFORMS_MAX)
                        .toList())
                .build();
    }

    /** Also reads the volumes of the current image, once there is something to compare them with. */
    private ImageCandidate withVolumes(ImageCandidate candidate) throws IOException, InterruptedException {
        ImageVolumePaths volumes = candidate.hasVolumes()
                ? candidate.getVolumes()
                : Objects.requireNonNullElse(
                        source.volumes(UpdatedImages.digest(candidate.getImage())),
                        ImageVolumePaths.getDefaultInstance());
        if (volumes.getPathsCount() > 0 && !check.hasCurrentVolumes()) {
            Optional.ofNullable(source.volumes(check.getCurrentDigest())).ifPresent(check::setCurrentVolumes);
        }
        return candidate.toBuilder().setVolumes(volumes).build();
    }

    private static Platform platform(OciPlatform image) {
        return Platform.newBuilder()
                .setOs(image.os())
                .setArchitecture(image.architecture().equals("arm") ? "arm/" + image.variant() : image.architecture())
                .build();
    }

    /** The release is only named, so a failure holds up no update, unless the registry asks for a pause. */
    private void findNewerRelease(@Nullable VersionTag version, @Nullable TagRange listed)
            throws IOException, InterruptedException {
        try {
            NewerRelease release = version == null ? null : newestOutside(listed != null ? listed : range(version));
            check.clearNewerRelease().clearBuildTimes().putAllBuildTimes(buildTimes);
            if (release != null) {
                check.setNewerRelease(release);
            }
        } catch (IOException e) {
            if (RepositoryProbe.asksForPause(e)) {
                throw e;
            }
        }
    }

    private @Nullable NewerRelease newestOutside(TagRange range) throws IOException, InterruptedException {
        List<VersionTag> releases = range.outside();
        StrayTags strays = new StrayTags(range, releases, this);
        NewerRelease known = last.getNewerRelease();
        for (VersionTag tag : releases) {
            String line = UpdatedImages.repository(watched.image()) + ":" + range.line(tag);
            boolean sameLine = line.equals(known.getLine());
            if ((sameLine && tag.text().equals(known.getTag())) || !strays.contains(tag)) {
                return NewerRelease.newBuilder()
                        .setTag(tag.text())
                        .setLine(line)
                        .setFirstSeen(
                                sameLine
                                                && ProtoTimes.instant(known.getFirstSeen())
                                                        .isBefore(now)
                                        ? known.getFirstSeen()
                                        : ProtoTimes.timestamp(now))
                        .build();
            }
            if (strays.lookups() > OUTSIDE_STRAYS_MAX) {
                break;
            }
        }
        return null;
    }

    /** Some registries delete an image once its tag has moved on. */
    @Override
    public long ofRunningImage() throws IOException, InterruptedException {
        long built = buildTime(check.getCurrentDigest());
        return built != StrayTags.UNKNOWN_TIME ? built : buildTime(source.digest(currentTag));
    }

    @Override
    public long of(VersionTag tag) throws IOException, InterruptedException {
        return buildTime(source.digest(tag.text()));
    }

    /** Stores the time at once, so that the next check continues where a rate limit has stopped this one. */
    private long buildTime(String digest) throws IOException, InterruptedException {
        if (digest.isEmpty()) {
            return StrayTags.UNKNOWN_TIME;
        }
        Long known = buildTimes.getOrDefault(digest, last.getBuildTimesMap().get(digest));
        long built = known != null ? known : source.buildTime(digest);
        buildTimes.put(digest, built);
        if (check.getBuildTimesCount() >= BUILD_TIMES_MAX) {
            check.clearBuildTimes();
        }
        check.putAllBuildTimes(buildTimes);
        return built;
    }
}
