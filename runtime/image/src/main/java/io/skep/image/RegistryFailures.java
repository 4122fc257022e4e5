package io.skep.image;

import io.skep.common.EngineException;
import io.skep.common.EngineException.Kind;
import io.skep.image.distribution.RegistryException;
import io.skep.image.oci.Reference;
import java.net.HttpURLConnection;

/** Turns a registry's errors into the engine's, with the status that dockerd gives its clients. */
final class RegistryFailures {
    private static final int TOO_MANY_REQUESTS = 429;

    private RegistryFailures() {}

    static EngineException ofLogin(RegistryException e) {
        Kind kind = kind(e);
        return new EngineException(
                e.kind() == RegistryException.Kind.DENIED && kind != Kind.FORBIDDEN ? Kind.UNAUTHORIZED : kind,
                String.valueOf(e.getMessage()),
                e);
    }

    /**
     * To a pull, a repository that the registry forbids looks like a missing one. So does a refused token, because the
     * docker CLI answers a 401 with a login prompt for Docker Hub and does not show the reason.
     */
    static EngineException ofPull(Reference name, RegistryException e) {
        EngineException failure = ofResolution(name, e);
        return failure.kind() == (e.isFromTokenServer() ? Kind.UNAUTHORIZED : Kind.FORBIDDEN)
                ? new EngineException(Kind.NOT_FOUND, failure.text(), e)
                : failure;
    }

    static EngineException ofResolution(Reference name, RegistryException e) {
        String message = String.valueOf(e.getMessage());
        return switch (e.kind()) {
            case NOT_FOUND ->
                new EngineException(Kind.NOT_FOUND, "manifest for " + name.familiar() + " not found: " + message, e);
            case DENIED -> {
                if (e.status() == 0) {
                    // No server has refused: the credentials are missing, or cannot be sent safely.
                    yield EngineException.internal(message, e);
                }
                String guess = e.isFromTokenServer() ? "" : ", repository does not exist or may require 'docker login'";
                yield new EngineException(
                        e.status() == HttpURLConnection.HTTP_NOT_FOUND ? Kind.NOT_FOUND : kind(e),
                        "pull access denied for " + name.familiarRepository() + guess + ": " + message,
                        e);
            }
            case UNAVAILABLE, INVALID -> new EngineException(kind(e), message, e);
        };
    }

    private static Kind kind(RegistryException e) {
        return switch (e.status()) {
            case HttpURLConnection.HTTP_UNAUTHORIZED -> Kind.UNAUTHORIZED;
            case HttpURLConnection.HTTP_FORBIDDEN -> Kind.FORBIDDEN;
            case TOO_MANY_REQUESTS -> Kind.TOO_MANY_REQUESTS;
            default -> Kind.INTERNAL;
        };
    }
}
