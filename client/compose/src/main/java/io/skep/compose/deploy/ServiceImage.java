package io.skep.compose.deploy;

import io.skep.apitypes.stack.KeptImages;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.common.image.ReferenceGrammar;
import io.skep.common.json.JsonView;
import io.skep.compose.spec.ImagePlatforms;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A service's image and its supported platforms. Without platforms, any node is eligible. */
public record ServiceImage(String reference, List<Map<String, String>> platforms) {
    public static ServiceImage of(JsonView spec) {
        return new ServiceImage(
                spec.text(SpecEdits.TASK, SpecEdits.CONTAINER, "Image"),
                spec.list(SpecEdits.TASK, "Placement", "Platforms").stream()
                        .map(JsonView::texts)
                        .toList());
    }

    /** Resolves the digest and platforms in the image's registry, through the manager. */
    public static ServiceImage resolve(ApiClient api, String image, String registryAuth) throws IOException {
        JsonView found =
                api.send(ApiRequest.get("/distribution/" + image + "/json").withRegistryAuth(registryAuth));
        return new ServiceImage(
                image.contains("@") ? image : image + "@" + found.text("Descriptor", "digest"),
                found.list("Platforms").stream()
                        .filter(platform -> !platform.text("os").equals("unknown"))
                        .map(platform -> ImagePlatforms.of(platform.text("os"), platform.text("architecture")))
                        .distinct()
                        .toList());
    }

    /** Returns the image that a service gets for a tag without a registry: a newly pulled or built one, or its own. */
    public static Optional<ServiceImage> kept(StackApi api, String stack, String service, String image)
            throws IOException {
        return lookUp(api, stack, List.of(new KeptImages.Wanted(service, familiar(image)))).stream()
                .filter(kept -> !kept.reference().isEmpty())
                .map(ServiceImage::of)
                .findFirst();
    }

    static List<KeptImages.Image> lookUp(StackApi api, String stack, List<KeptImages.Wanted> services)
            throws IOException {
        return api.call(StackRoutes.KEPT_IMAGES.at(stack).withBody(new KeptImages.Request(services)))
                .images();
    }

    static ServiceImage of(KeptImages.Image kept) {
        return new ServiceImage(
                kept.reference(),
                kept.platforms().stream().map(ImagePlatforms::of).distinct().toList());
    }

    /** Returns a reference as Docker writes it into a spec: with a tag, and without the defaults of Docker Hub. */
    public static String familiar(String image) {
        ReferenceGrammar.Parts parts = ReferenceGrammar.split(image);
        String domain = parts.domain()
                .filter(name -> !name.matches("(index\\.)?docker\\.io"))
                .orElse("");
        String name =
                domain.isEmpty() ? parts.path().replaceFirst("^library/(?=[^/]+$)", "") : domain + "/" + parts.path();
        return name
                + parts.tag().map(tag -> ":" + tag).orElse(parts.digest().isPresent() ? "" : ":latest")
                + parts.digest().map(digest -> "@" + digest).orElse("");
    }
}
