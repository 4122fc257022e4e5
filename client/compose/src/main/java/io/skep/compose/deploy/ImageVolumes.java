package io.skep.compose.deploy;

import static io.skep.compose.deploy.SpecEdits.CONTAINER;
import static io.skep.compose.deploy.SpecEdits.TASK;

import io.skep.apitypes.stack.DeclaredVolumes;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.ImageVolumeChange;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.Diagnostics;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Gives a new service an anonymous volume for each {@code VOLUME} of its image, so that the data outlives a task as it
 * does with Compose. A service that was deployed without them gets only those that a later image adds.
 *
 * <p>Unlike the anonymous volumes of a file, these have the stack's label, by which later deployments keep them.
 */
final class ImageVolumes {
    private final StackApi api;
    private final String stack;
    private final DeployOptions options;
    private final Diagnostics diagnostics;
    private final Map<String, Optional<List<String>>> declared = new HashMap<>();
    private final List<StackPlan.LeftData> leftData = new ArrayList<>();

    ImageVolumes(StackApi api, String stack, DeployOptions options, Diagnostics diagnostics) {
        this.api = api;
        this.stack = stack;
        this.options = options;
        this.diagnostics = diagnostics;
    }

    /**
     * Returns a spec, which has its final image, with these volumes.
     *
     * @param deployed the service's spec in the cluster; empty for a new one
     */
    Map<String, Object> addTo(Map<String, Object> given, JsonView deployed, ComposeNode origin) throws IOException {
        Map<String, Object> spec = withListedVolumes(given, deployed);
        JsonView wanted = new JsonView(spec);
        Set<String> earlier = mounts(deployed).stream()
                .filter(mount -> isAnonymous(mount) && labels(mount).equals(Map.of(StackLabels.NAMESPACE, stack)))
                .map(ImageVolumes::target)
                .collect(Collectors.toSet());
        boolean keeps = wanted.texts("Labels")
                .getOrDefault(SkepLabel.VOLUMES.key(), MountLabels.KEEP)
                .equals(MountLabels.KEEP);
        ImageVolumeChange change = compare(deployed, wanted, origin);
        // Compose, too, gives each run of a job new volumes.
        if (!keeps || DeployedService.mode(wanted).endsWith("Job")) {
            return spec;
        }
        String image = wanted.text(TASK, CONTAINER, "Image");
        Set<String> targets = new TreeSet<>();
        if (image.equals(deployed.text(TASK, CONTAINER, "Image"))) {
            targets.addAll(earlier);
        } else if (deployed.has() && earlier.isEmpty()) {
            targets.addAll(change.added());
        } else {
            targets.addAll(declaredBy(image, origin).orElse(List.copyOf(earlier)));
        }
        Stream.of(SkepLabel.BACKUP_DISPOSABLE, SkepLabel.BACKUP_MOUNTS)
                .filter(label -> label == SkepLabel.BACKUP_DISPOSABLE || !deployed.has())
                .flatMap(label -> paths(wanted, label).stream())
                .forEach(targets::remove);
        List<Object> mounts = new ArrayList<>();
        for (JsonView mount : mounts(wanted)) {
            // Listing a path that is kept already restarts nothing.
            if (!(isAnonymous(mount)
                    && !mount.has("VolumeOptions")
                    && earlier.contains(target(mount))
                    && targets.contains(target(mount)))) {
                targets.remove(target(mount));
                mounts.add(mount.fields());
            }
        }
        for (String target : targets) {
            mounts.add(Map.of(
                    "Type",
                    "volume",
                    "Target",
                    target,
                    "VolumeOptions",
                    Map.of("Labels", Map.of(StackLabels.NAMESPACE, stack))));
            if (!earlier.contains(target)) {
                diagnostics.note(
                        origin.get("image"),
                        "the image's volume " + target + " is kept, which ties the task to its node; for scratch"
                                + " space, list the path in the label " + SkepLabel.BACKUP_DISPOSABLE.key());
            }
        }
        return targets.isEmpty()
                ? spec
                : SpecEdits.with(
                        SpecEdits.with(spec, mounts, TASK, CONTAINER, "Mounts"),
                        MountLabels.KEEP,
                        "Labels",
                        SkepLabel.VOLUMES.key());
    }

    /** Returns the data that new images would not use, although the services still mount it. */
    List<StackPlan.LeftData> leftData() {
        return List.copyOf(leftData);
    }

    /** Warns if a new image moves its data directory. The manager reports the data that is no longer mounted. */
    private ImageVolumeChange compare(JsonView deployed, JsonView wanted, ComposeNode origin) throws IOException {
        String before = deployed.text(TASK, CONTAINER, "Image");
        String after = wanted.text(TASK, CONTAINER, "Image");
        List<String> next = !deployed.has() || before.equals(after)
                ? List.of()
                : declaredBy(after, origin).orElse(List.of());
        if (next.isEmpty()) {
            return ImageVolumeChange.NONE;
        }
        Map<String, String> data = sources(deployed);
        data.entrySet().retainAll(sources(wanted).entrySet());
        List<String> settled = new ArrayList<>(paths(wanted, SkepLabel.BACKUP_DISPOSABLE));
        mounts(wanted).stream()
                .map(ImageVolumes::target)
                .filter(target -> !data.containsKey(target))
                .forEach(settled::add);
        // An image that is gone may have declared any of the mounted paths.
        ImageVolumeChange change = ImageVolumeChange.of(
                declaredBy(before, origin).orElse(List.copyOf(sources(deployed).keySet())),
                next,
                data.keySet(),
                settled);
        if (change.leavesData()) {
            String subject = "service " + wanted.text("Name") + ": " + change.describe();
            String message =
                    subject + ". Read the image's release notes, migrate the data, and mount it at the new path";
            diagnostics.warning(origin.get("image"), message);
            leftData.add(new StackPlan.LeftData(
                    subject, message, data.getOrDefault(change.left().getFirst(), ""), false));
        }
        return change;
    }

    /** Returns the sources of a service's writable data by their paths. That of an anonymous volume is empty. */
    private static Map<String, String> sources(JsonView spec) {
        Map<String, String> sources = new TreeMap<>();
        paths(spec, SkepLabel.BACKUP_MOUNTS).forEach(path -> sources.put(path, ""));
        mounts(spec).stream()
                .filter(mount -> !mount.flag("ReadOnly")
                        && (mount.text("Type").equals("volume")
                                || (mount.text("Type").equals("bind")
                                        && !MountLabels.isSystemPath(mount.text("Source")))))
                .forEach(mount -> sources.put(target(mount), mount.text("Source")));
        return sources;
    }

    /**
     * A safe update keeps the volumes of an older service by listing them in a label that the file does not have. They
     * stay listed until the file mounts something else there, or declares them disposable.
     */
    private static Map<String, Object> withListedVolumes(Map<String, Object> spec, JsonView deployed) {
        JsonView wanted = new JsonView(spec);
        String key = SkepLabel.BACKUP_MOUNTS.key();
        List<String> listed = new ArrayList<>(paths(deployed, SkepLabel.BACKUP_MOUNTS));
        listed.removeAll(paths(wanted, SkepLabel.BACKUP_MOUNTS));
        listed.removeAll(paths(wanted, SkepLabel.BACKUP_DISPOSABLE));
        Stream.concat(mounts(deployed).stream(), mounts(wanted).stream())
                .forEach(mount -> listed.remove(target(mount)));
        if (listed.isEmpty() || !DeployedService.mode(wanted).matches("Replicated|")) {
            return spec;
        }
        String own = wanted.texts("Labels").getOrDefault(key, "");
        return SpecEdits.with(spec, (own.isBlank() ? "" : own + ",") + String.join(",", listed), "Labels", key);
    }

    private static List<String> paths(JsonView spec, SkepLabel label) {
        return MountLabels.entries(spec.texts("Labels"), label.key()).stream()
                .filter(path -> !path.isBlank())
                .map(path -> MountLabels.normalized(path.strip()))
                .distinct()
                .toList();
    }

    /** Returns nothing if the manager cannot get the image. */
    private Optional<List<String>> declaredBy(String image, ComposeNode origin) throws IOException {
        Optional<List<String>> paths = declared.get(image);
        if (paths == null) {
            boolean offline = options.resolve() == DeployOptions.Resolve.NEVER
                    || options.pull() == PullPolicy.NEVER
                    || origin.get("pull_policy").text().equals("never");
            try {
                String auth = options.logins().headerFor(image);
                paths = Optional.of(ImageVolumeChange.keepable(api.call(
                                StackRoutes.IMAGE_VOLUMES.at(image).withQuery(new DeclaredVolumes.Query(offline)),
                                request -> request.withRegistryAuth(auth))
                        .volumes()));
            } catch (ApiStatusException e) {
                paths = Optional.empty();
            }
            declared.put(image, paths);
        }
        return paths;
    }

    private static List<JsonView> mounts(JsonView spec) {
        return spec.list(TASK, CONTAINER, "Mounts");
    }

    private static boolean isAnonymous(JsonView mount) {
        return mount.text("Type").equals("volume") && mount.text("Source").isEmpty() && !mount.flag("ReadOnly");
    }

    private static Map<String, String> labels(JsonView mount) {
        return mount.texts("VolumeOptions", "Labels");
    }

    private static String target(JsonView mount) {
        return MountLabels.normalized(mount.text("Target"));
    }
}
