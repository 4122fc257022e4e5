package io.skep.compose.commit;

import io.skep.common.image.UpdatedImages;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;

/** Asks the registry for the images that a node has failed to pull, which is cheaper than another failed update. */
final class MissingImages {
    private final StackApi api;
    private final StoredLogins logins;
    private final SecretRedactor redactor;

    MissingImages(StackApi api, StoredLogins logins, SecretRedactor redactor) {
        this.api = api;
        this.logins = logins;
        this.redactor = redactor;
    }

    /** Returns whether an error is about an image of the stack that its registry still does not provide. */
    boolean explain(String error, StackModel stack) throws IOException {
        List<String> images = stack.services().stream()
                .filter(service -> service.build() == null)
                .map(StackModel.Service::image)
                .distinct()
                .toList();
        for (String image : images) {
            String name = UpdatedImages.repository(image) + ":" + UpdatedImages.tag(image);
            // A stored error is redacted, and the name may come from an encrypted file.
            Pattern failure = Pattern.compile("(failed to pull|No such image:) (" + Pattern.quote(name) + "|"
                    + Pattern.quote(redactor.redact(name)) + ")(?![\\w-]|\\.\\w)");
            if (failure.matcher(error).find() && !isInRegistry(image)) {
                return true;
            }
        }
        return false;
    }

    private boolean isInRegistry(String image) throws IOException {
        try {
            return api.send(ApiRequest.get("/distribution/" + image + "/json")
                            .withRegistryAuth(logins.headerFor(image)))
                    .has("Descriptor");
        } catch (ApiStatusException _) {
            return false;
        }
    }
}
