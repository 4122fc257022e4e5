package io.skep.compose.deploy;

import io.skep.common.JsonView;
import io.skep.common.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.compose.deploy.DeployOptions.Resolve;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Resolves the image references of services to digests, with one registry query per image. */
final class ImageResolver {
    private final StackApi api;
    private final DeployOptions options;
    private final Diagnostics diagnostics;
    private final Map<String, ServiceImage> resolved = new HashMap<>();
    private final Map<String, String> failures = new HashMap<>();

    ImageResolver(StackApi api, DeployOptions options, Diagnostics diagnostics) {
        this.api = api;
        this.options = options;
        this.diagnostics = diagnostics;
    }

    /** @param deployed the service's spec in the cluster; empty for a new one */
    ServiceImage resolve(StackModel.Service service, JsonView deployed) throws IOException {
        String image = ServiceImage.familiar(service.image());
        ServiceImage current = ServiceImage.of(deployed);
        boolean same = service.image().equals(deployed.text("Labels", StackModel.IMAGE));
        String policy = new JsonView(service.spec()).text("Labels", SkepLabel.UPDATE.key());
        if (UpdatedImages.keeps(
                policy, deployed.text("Labels", StackModel.IMAGE), service.image(), current.reference())) {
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
        Resolve when = when(service);
        if (when == Resolve.NEVER || (when == Resolve.CHANGED && same)) {
            return fallback;
        }
        if (!resolved.containsKey(image) && !failures.containsKey(image)) {
            try {
                resolved.put(
                        image, ServiceImage.resolve(api, image, options.logins().headerFor(image)));
            } catch (ApiStatusException e) {
                failures.put(image, String.valueOf(e.getMessage()));
            }
        }
        ServiceImage found = resolved.get(image);
        if (found == null) {
            ComposeNode origin = service.origin().get("image");
            diagnostics.note(
                    origin,
                    "failed to get the digest from the registry, so "
                            + (fallback.reference().contains("@")
                                    ? "the image stays " + fallback.reference()
                                    : "each node resolves the tag itself")
                            + ": " + failures.get(image));
            return fallback;
        }
        return found.reference().equals(current.reference()) && platforms(found).equals(platforms(current))
                ? current
                : found;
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
