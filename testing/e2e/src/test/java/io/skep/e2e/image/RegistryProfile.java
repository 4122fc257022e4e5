package io.skep.e2e.image;

import com.google.errorprone.annotations.Immutable;

/** What sets a public registry apart, from its documentation and from the responses that its users have published. */
enum RegistryProfile {
    /** Issues a token for whatever part of a scope is allowed, and answers the rest with insufficient_scope. */
    HUB(
            "docker.io",
            "registry-1.docker.io",
            "https://auth.docker.io/token",
            "registry.docker.io",
            "production.cloudflare.docker.com",
            new Refusal(401, "", "incorrect username or password"),
            new Refusal(401, "UNAUTHORIZED", "authentication required")),
    /** Names a placeholder scope on {@code /v2/}, and issues no token for a repository that the caller cannot read. */
    GHCR(
            "ghcr.io",
            "ghcr.io",
            "https://ghcr.io/token",
            "ghcr.io",
            "pkg-containers.githubusercontent.com",
            new Refusal(403, "DENIED", "denied"),
            new Refusal(403, "DENIED", "permission_denied: write_package")),
    /** Narrows scopes as Docker Hub does, but its 401 does not say whether a new token would help. */
    QUAY(
            "quay.io",
            "quay.io",
            "https://quay.io/v2/auth",
            "quay.io",
            "cdn01.quay.io",
            new Refusal(401, "UNAUTHORIZED", "Invalid Username or Password"),
            new Refusal(401, "UNAUTHORIZED", "access to the requested resource is not authorized"));

    /** An error response. Without a code, it has the form of Docker Hub's token server. */
    @Immutable
    record Refusal(int status, String code, String message) {
        String json() {
            return code.isEmpty()
                    ? "{\"details\":\"%s\"}".formatted(message)
                    : "{\"errors\":[{\"code\":\"%s\",\"message\":\"%s\"}]}".formatted(code, message);
        }
    }

    /** The first part of an image's name. */
    final String domain;

    final String server;
    final String realm;
    final String service;

    /** Where blob downloads are redirected to. */
    final String storage;

    final Refusal wrongPassword;

    /** The registry's response to a valid token that does not allow the request. */
    final Refusal notAllowed;

    RegistryProfile(
            String domain,
            String server,
            String realm,
            String service,
            String storage,
            Refusal wrongPassword,
            Refusal notAllowed) {
        this.domain = domain;
        this.server = server;
        this.realm = realm;
        this.service = service;
        this.storage = storage;
        this.wrongPassword = wrongPassword;
        this.notAllowed = notAllowed;
    }
}
