package io.skep.compose.deploy;

import java.io.IOException;

/** The credentials that nodes get for pulling images. */
@FunctionalInterface
public interface RegistryLogins {
    RegistryLogins NONE = _ -> "";

    /** Returns the header {@code X-Registry-Auth} for an image's registry, or the empty string. */
    String headerFor(String image) throws IOException;
}
