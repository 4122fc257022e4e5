package io.skep.compose.adopt;

import io.skep.common.image.UpdatedImages;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.spec.ImagePlatforms;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Pins services to the images that their containers ran, whatever the tags point to now. It asks no registry. */
final class AdoptedImages {
    private static final String IMAGE_ID = "(sha256:)?[0-9a-f]{12,64}";
    private static final int SHORT_ID_LENGTH = 12;

    private final ApiClient engine;

    AdoptedImages(ApiClient engine) {
        this.engine = engine;
    }

    /** Returns the name under which a service's image was started. An image ID gets a name. */
    static String nameOf(ObservedService observed) {
        String name = observed.config().text("Image");
        return !name.matches(IMAGE_ID)
                ? name
                : observed.image().strings("RepoTags").stream().findFirst().orElse(localName(observed));
    }

    private static String localName(ObservedService observed) {
        return "localhost/adopted:" + shortId(observed.container().text("Image"));
    }

    private static String shortId(String id) {
        return id.substring(id.indexOf(':') + 1).substring(0, SHORT_ID_LENGTH);
    }

    /** Returns whether a name may be that of the image which Compose builds for a service that names none. */
    static boolean isBuildName(ObservedService observed, String name) {
        return name.equals(localName(observed))
                || name.matches("(?i)" + Pattern.quote(observed.project()) + "[-_]" + Pattern.quote(observed.key())
                        + "(:latest)?");
    }

    /** Returns a name with a digest, which the node resolves to the service's image. */
    ServiceImage pin(AdoptedStack.Service service, String name) throws IOException {
        JsonView image = engine.get("/images/" + service.imageId() + "/json");
        List<Map<String, String>> platforms = service.nativeImage()
                ? List.of(ImagePlatforms.of(image.text("Os"), image.text("Architecture")))
                : List.of();
        String tagged = UpdatedImages.withoutDigest(name);
        String repository = tagged.replaceFirst(":[^:/]*$", "");
        String local = tagged + "@" + image.text("Descriptor", "digest");
        // With the registry's digest, other nodes can pull the image, and a pull of an unchanged tag restarts nothing.
        List<String> candidates = new ArrayList<>(name.contains("@") ? List.of(name) : List.of());
        service.repoDigests().stream()
                .filter(digest -> digest.startsWith(repository + "@"))
                .forEach(digest -> candidates.add(tagged + digest.substring(repository.length())));
        for (String candidate : candidates) {
            if (idOf(candidate).equals(image.text("Id"))) {
                return new ServiceImage(candidate, platforms);
            }
        }
        // A node finds a digest among the names of its repository. A tag that has moved stays where it is.
        String current = idOf(tagged);
        if (!current.equals(image.text("Id"))) {
            String tag = current.isEmpty() && !tagged.equals(repository)
                    ? tagged.substring(repository.length() + 1)
                    : "adopted-" + shortId(service.imageId());
            engine.post(
                    "/images/" + image.text("Id") + "/tag?repo=" + ApiRequest.encode(repository) + "&tag=" + tag,
                    Map.of());
        }
        return new ServiceImage(local, platforms);
    }

    private String idOf(String name) throws IOException {
        return engine.find("/images/" + name + "/json").text("Id");
    }
}
