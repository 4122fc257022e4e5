package io.skep.imageupdate;

import io.skep.common.volume.ImageVolumeChange;
import io.skep.image.distribution.RegistryException;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciPlatform;
import io.skep.wire.ImageVolumePaths;
import java.io.IOException;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads the tags and images of a repository for one round of checks, and repeats no successful request. */
final class RepositoryReader {
    /** Reproducible builds are dated 1970, 1980 or the year 1. */
    private static final Instant FIRST_REAL_BUILD = Instant.parse("2013-01-01T00:00:00Z");

    private static final int VOLUMES_MAX = 32;
    private static final int PATH_LENGTH_MAX = 255;

    private final Repository repository;
    private final Instant now;
    private final Map<String, String> digests = new HashMap<>();
    private final Map<String, Repository.RawManifest> manifests = new HashMap<>();
    private final Map<String, Summary> summaries = new HashMap<>();
    private @Nullable List<String> tags;

    private record Summary(OciPlatform platform, String created, List<String> volumes) {}

    RepositoryReader(Repository repository, Instant now) {
        this.repository = repository;
        this.now = now;
    }

    List<String> tags() throws IOException, InterruptedException {
        if (tags == null) {
            tags = repository.tags();
        }
        return tags;
    }

    /** Returns an empty string for a tag that does not exist. */
    String digest(String tag) throws IOException, InterruptedException {
        String digest = digests.get(tag);
        if (digest == null) {
            try {
                digest = repository.digestOf(tag);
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

    List<OciPlatform> platforms(String digest) throws IOException, InterruptedException {
        return switch (manifest(digest).parse()) {
            case ImageDocument.Index index ->
                index.manifests().stream()
                        .flatMap(each -> each.platform().stream())
                        .toList();
            case ImageDocument.Manifest manifest -> List.of(summary(manifest).platform());
        };
    }

    /** Returns a time as {@link StrayTags.BuildTimes} does. That of an index is its first image's. */
    long buildTime(String digest) throws IOException, InterruptedException {
        try {
            ImageDocument document = parsed(manifest(digest));
            if (document == null) {
                return StrayTags.NOT_AN_IMAGE;
            }
            Summary image = firstImage(document);
            return image == null ? StrayTags.UNKNOWN_TIME : seconds(image.created());
        } catch (RegistryException e) {
            if (e.kind() != RegistryException.Kind.NOT_FOUND) {
                throw e;
            }
            return StrayTags.UNKNOWN_TIME;
        }
    }

    /** Returns the volumes that an image declares, or null if the registry no longer has it. */
    @Nullable
    ImageVolumePaths volumes(String digest) throws IOException, InterruptedException {
        try {
            Summary image = digest.isEmpty() ? null : firstImage(parsed(manifest(digest)));
            return image == null
                    ? null
                    : ImageVolumePaths.newBuilder()
                            .addAllPaths(ImageVolumeChange.keepable(image.volumes()).stream()
                                    .filter(path -> path.length() <= PATH_LENGTH_MAX)
                                    .sorted()
                                    .limit(VOLUMES_MAX)
                                    .toList())
                            .build();
        } catch (RegistryException e) {
            if (e.kind() != RegistryException.Kind.NOT_FOUND) {
                throw e;
            }
            return null;
        }
    }

    private @Nullable Summary firstImage(@Nullable ImageDocument document) throws IOException, InterruptedException {
        ImageDocument image = document;
        if (document instanceof ImageDocument.Index index) {
            ContentDescriptor first = index.manifests().stream()
                    .filter(each -> each.platform()
                            .filter(platform -> !platform.os().equals("unknown"))
                            .isPresent())
                    .findFirst()
                    .orElse(null);
            image = first == null ? null : parsed(manifest(first.digest()));
        }
        return image instanceof ImageDocument.Manifest manifest ? summary(manifest) : null;
    }

    /** Returns null for a manifest that no node can run, such as one of schema 1 or a Helm chart. */
    private static @Nullable ImageDocument parsed(Repository.RawManifest manifest) {
        try {
            return manifest.parse();
        } catch (IOException e) {
            return null;
        }
    }

    /** A running image that is dated in the future would make all others look old. */
    private long seconds(String created) {
        try {
            Instant time = Instant.parse(created);
            return time.isBefore(FIRST_REAL_BUILD)
                    ? StrayTags.UNKNOWN_TIME
                    : Math.min(time.getEpochSecond(), now.getEpochSecond());
        } catch (DateTimeParseException e) {
            return StrayTags.UNKNOWN_TIME;
        }
    }

    private Repository.RawManifest manifest(String digest) throws IOException, InterruptedException {
        Repository.RawManifest manifest = manifests.get(digest);
        if (manifest == null) {
            manifest = repository.getManifest(digest);
            manifests.put(digest, manifest);
        }
        return manifest;
    }

    private Summary summary(ImageDocument.Manifest manifest) throws IOException, InterruptedException {
        String digest = manifest.config().digest();
        Summary summary = summaries.get(digest);
        if (summary == null) {
            try (Repository.Download download = repository.download(digest, 0)) {
                ImageConfig config = ImageConfig.parse(download.in().readNBytes(ImageConfig.BYTES_MAX));
                summary = new Summary(
                        config.platform(), config.created(), config.config().getVolumesList());
            }
            summaries.put(digest, summary);
        }
        return summary;
    }
}
