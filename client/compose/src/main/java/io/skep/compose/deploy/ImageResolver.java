package io.skep.compose.deploy;

import io.skep.apitypes.stack.KeptImages;
import io.skep.common.image.UpdatedImages;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.compose.deploy.DeployOptions.Resolve;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Resolves the image references of services to digests, with at most one registry query per image. */
final class ImageResolver {
    private final StackApi api;
    private final StackModel stack;
    private final DeployOptions options;
    private final Diagnostics diagnostics;
    private final Map<String, ServiceImage> resolved = new HashMap<>();
    private final Map<String, ApiStatusException> failures = new HashMap<>();
    private final Map<String, KeptImages.Image> kept = new HashMap<>();

    ImageResolver(StackApi api, StackModel stack, DeployOptions options, Diagnostics diagnostics) {
        this.api = api;
        this.stack = stack;
        this.options = options;
        this.diagnostics = diagnostics;
    }

    /** @param deployed the service's spec in the cluster; empty for a new one */
    ServiceImage resolve(StackModel.Service service, JsonView deployed) throws IOException {
        String image = ServiceImage.familiar(service.image());
        ServiceImage current = ServiceImage.of(deployed);
        boolean same = service.image().equals(deployed.text("Labels", StackLabels.IMAGE));
        String policy = new JsonView(service.spec()).text("Labels", SkepLabel.UPDATE.key());
        PullPolicy pull = options.pull();
        // A pull of the running tag is no step back from an automatic update.
        if ((pull == null || !UpdatedImages.isSameTag(current.reference(), image))
                && UpdatedImages.keeps(
                        policy, deployed.text("Labels", StackLabels.IMAGE), service.image(), current.reference())) {
            return current;
        }
        if (same
                && deployed.has("Labels", SkepLabel.UPDATE.key())
                && UpdatedImages.isNewerVersion(current.reference(), image)) {
            String running = current.reference().split("@", 2)[0];
            diagnostics.error(
                    service.origin().get("image"),
                    "without the label " + SkepLabel.UPDATE.key() + ", the service would return from " + running
                            + " to an older version, which may not read its data; set the image to " + running);
        }
        ServiceImage fallback = same ? current : new ServiceImage(image, List.of());
        ServiceImage found = pull == null
                ? forStackDeploy(service, fallback, same, deployed.value() == null)
                : forCompose(service, pull.of(service.origin()), fallback, same);
        if (found.reference().equals(current.reference())) {
            return pull != null || platforms(found).equals(platforms(current)) ? current : found;
        }
        if (same && current.reference().contains("@") && UpdatedImages.isSameTag(current.reference(), image)) {
            diagnostics.note(
                    service.origin().get("image"),
                    "the tag has moved, so the image changes from " + UpdatedImages.shortName(current.reference())
                            + " to " + UpdatedImages.shortName(found.reference())
                            + (pull == null
                                    ? "; --resolve-image changed keeps an image, and --safe copies the data first"
                                    : ""));
        }
        return found;
    }

    private ServiceImage forStackDeploy(StackModel.Service service, ServiceImage fallback, boolean same, boolean isNew)
            throws IOException {
        Resolve when = when(service);
        if (when == Resolve.NEVER || (when == Resolve.CHANGED && same)) {
            return fallback;
        }
        return options.requiresImages() && !same && reportIfMissing(service, isNew)
                ? fallback
                : fromRegistry(service, fallback, false);
    }

    /** Reports an image that no node could pull. An unreachable registry proves nothing. */
    private boolean reportIfMissing(StackModel.Service service, boolean isNew) throws IOException {
        String image = ServiceImage.familiar(service.image());
        ApiStatusException failure = query(image);
        int status = failure == null ? 0 : failure.status();
        // Docker Hub denies a repository that does not exist. A deployed service may have a login for it.
        boolean denied = isNew && (status == 401 || status == 403);
        if (failure == null || (status != 404 && !denied)) {
            return false;
        }
        if (!kept(service).reference().isEmpty()) {
            return false;
        }
        diagnostics.error(
                service.origin().get("image"),
                (denied
                                ? failure.getMessage() + "; check the name, or deploy a private image from a terminal"
                                : "the registry does not have " + image + "; check its name and tag")
                        + ". If only a worker has the image, set pull_policy: never");
        return true;
    }

    private ServiceImage forCompose(StackModel.Service service, String policy, ServiceImage fallback, boolean same)
            throws IOException {
        KeptImages.Image image = kept(service);
        boolean known = !image.reference().isEmpty();
        ServiceImage present = known ? ServiceImage.of(image) : fallback;
        if (policy.equals("always")) {
            return fromRegistry(service, present, service.build() == null);
        } else if (known || same) {
            boolean refresh = image.doubtful() || PullPolicy.isDue(policy, Duration.ofSeconds(image.ageSeconds()));
            return refresh && !policy.equals("never") ? fromRegistry(service, present, false) : present;
        }
        if (!policy.equals("never")) {
            // A name without a registry may be that of an image on a worker, which the deployment's pull finds.
            return fromRegistry(
                    service, present, !UpdatedImages.registry(service.image()).matches("docker\\.io|localhost"));
        }
        diagnostics.error(
                service.origin().get("image"),
                "no manager has the image " + present.reference()
                        + ", and the pull policy is never; build or load it on one, or run: skep image pull "
                        + present.reference());
        return present;
    }

    private KeptImages.Image kept(StackModel.Service service) throws IOException {
        if (kept.isEmpty()) {
            List<KeptImages.Wanted> wanted = stack.services().stream()
                    .filter(each -> !each.image().isEmpty())
                    .map(each -> new KeptImages.Wanted(each.name(), ServiceImage.familiar(each.image())))
                    .toList();
            List<KeptImages.Image> images = ServiceImage.lookUp(api, stack.name(), wanted);
            for (int i = 0; i < images.size(); i++) {
                kept.put(wanted.get(i).service(), images.get(i));
            }
        }
        return kept.getOrDefault(service.name(), KeptImages.Image.NONE);
    }

    /** @param required whether a failure of the registry is an error */
    private ServiceImage fromRegistry(StackModel.Service service, ServiceImage fallback, boolean required)
            throws IOException {
        String image = ServiceImage.familiar(service.image());
        ApiStatusException failure = query(image);
        if (failure == null) {
            return Objects.requireNonNull(resolved.get(image));
        }
        ComposeNode origin = service.origin().get("image");
        // A manager without a container engine has no registry client.
        if (required && failure.status() != 503) {
            diagnostics.error(origin, "failed to pull " + image + ": " + failure.getMessage());
            // Each further image of a dead registry would wait for its own timeout.
            diagnostics.requireNoErrors();
        }
        diagnostics.note(
                origin,
                "failed to get the digest from the registry, so "
                        + (fallback.reference().contains("@")
                                ? "the image stays " + fallback.reference()
                                : "each node resolves the tag itself")
                        + ": " + failure.getMessage());
        return fallback;
    }

    /** Asks the registry for an image once. Returns the failure, or null if the image is now resolved. */
    private @Nullable ApiStatusException query(String image) throws IOException {
        if (!resolved.containsKey(image) && !failures.containsKey(image)) {
            try {
                resolved.put(
                        image, ServiceImage.resolve(api, image, options.logins().headerFor(image)));
            } catch (ApiStatusException e) {
                failures.put(image, e);
            }
        }
        return failures.get(image);
    }

    private Resolve when(StackModel.Service service) {
        String policy = service.origin().get("pull_policy").text();
        if (options.resolve() == Resolve.NEVER || policy.equals("never")) {
            return Resolve.NEVER;
        }
        // Keep the image that the last deployment built: a registry image of the same name is a different one.
        return policy.matches("missing|if_not_present") || service.build() != null
                ? Resolve.CHANGED
                : options.resolve();
    }

    /** Older Docker clients also list attestations, and repeat platforms. */
    private static Set<Map<String, String>> platforms(ServiceImage image) {
        return image.platforms().stream()
                .filter(platform -> !platform.containsValue("unknown"))
                .collect(Collectors.toSet());
    }
}
