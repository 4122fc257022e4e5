package io.skep.image;

import io.skep.common.EngineException;
import io.skep.image.oci.Reference;
import java.util.Optional;

/** Parses the image names in API requests. An invalid name is an {@link EngineException} of kind INVALID. */
final class ImageNames {
    private ImageNames() {}

    static Reference parse(String text) {
        try {
            return Reference.parse(text);
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
    }

    /** Parses a name whose tag defaults to {@code latest}. */
    static Reference parseOrLatest(String text) {
        return parse(text).orLatest();
    }

    /** Parses the {@code repo} and {@code tag} parameters of a request; empty if there is no repository. */
    static Optional<Reference> parseOptional(String repository, String tag) {
        return repository.isEmpty() ? Optional.empty() : Optional.of(withTag(parse(repository), tag));
    }

    /** Replaces the tag of a name. With an empty tag, the name keeps its own or gets {@code latest}. */
    static Reference withTag(Reference name, String tag) {
        try {
            return tag.isEmpty() ? name.orLatest() : name.withTag(tag);
        } catch (IllegalArgumentException e) {
            throw EngineException.invalid(String.valueOf(e.getMessage()));
        }
    }
}
