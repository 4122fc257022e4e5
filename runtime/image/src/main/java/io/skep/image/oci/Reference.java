package io.skep.image.oci;

import io.skep.common.image.ReferenceGrammar;
import java.util.regex.Pattern;

/**
 * An image reference: registry, repository, and tag or digest.
 *
 * @param domain the host and port of the registry
 * @param path the repository path within the registry
 * @param tag empty if absent
 * @param digest such as {@code sha256:…}; empty if absent
 */
public record Reference(String domain, String path, String tag, String digest) {
    /** Names without a domain belong to Docker Hub. */
    public static final String DEFAULT_DOMAIN = "docker.io";

    private static final String OFFICIAL = "library/";
    private static final String DEFAULT_TAG = "latest";
    private static final Pattern DIGEST = Pattern.compile("sha256:[a-f0-9]{64}");

    /**
     * Parses a reference and applies Docker Hub's defaults for the domain and the path.
     *
     * @throws IllegalArgumentException with Docker's error message if it is invalid
     */
    public static Reference parse(String text) {
        if (ReferenceGrammar.isImageId(text)) {
            throw new IllegalArgumentException(
                    "invalid repository name (" + text + "), cannot specify 64-byte hexadecimal strings");
        }
        ReferenceGrammar.Parts parts = ReferenceGrammar.split(text);
        if (!parts.digest().map(Reference::isDigest).orElse(true)
                || !parts.tag().map(ReferenceGrammar::isTag).orElse(true)) {
            throw new IllegalArgumentException("invalid reference format");
        }
        String domain =
                parts.domain().filter(each -> !each.equals("index.docker.io")).orElse(DEFAULT_DOMAIN);
        String path = parts.path();
        if (domain.equals(DEFAULT_DOMAIN) && path.indexOf('/') < 0) {
            path = OFFICIAL + path;
        }
        check(domain, path);
        return new Reference(
                domain, path, parts.tag().orElse(""), parts.digest().orElse(""));
    }

    private static void check(String domain, String path) {
        if (domain.length() + path.length() >= ReferenceGrammar.NAME_LENGTH_MAX) {
            throw new IllegalArgumentException("repository name must not be more than 255 characters");
        }
        if (!ReferenceGrammar.isDomain(domain)) {
            throw new IllegalArgumentException("invalid reference format");
        }
        if (!ReferenceGrammar.isPath(path)) {
            throw new IllegalArgumentException(
                    path.chars().anyMatch(Character::isUpperCase)
                            ? "invalid reference format: repository name ("
                                    + (path.startsWith(OFFICIAL) ? path : domain + "/" + path)
                                    + ") must be lowercase"
                            : "invalid reference format");
        }
    }

    /** Returns whether the text is a SHA-256 digest, the only algorithm that the image store supports. */
    public static boolean isDigest(String text) {
        return DIGEST.matcher(text).matches();
    }

    /** Returns this name, with the tag {@code latest} if it has neither a tag nor a digest. */
    public Reference orLatest() {
        return tag.isEmpty() && digest.isEmpty() ? withTag(DEFAULT_TAG) : this;
    }

    public Reference withTag(String other) {
        if (!ReferenceGrammar.isTag(other)) {
            throw new IllegalArgumentException("invalid reference format");
        }
        return new Reference(domain, path, other, "");
    }

    public Reference withDigest(String other) {
        return new Reference(domain, path, "", other);
    }

    /** Returns the repository with its domain. */
    public String repository() {
        return domain + "/" + path;
    }

    /** Returns the repository without Docker Hub's defaults. */
    public String familiarRepository() {
        if (!domain.equals(DEFAULT_DOMAIN)) {
            return repository();
        }
        return path.startsWith(OFFICIAL) && path.indexOf('/', OFFICIAL.length()) < 0
                ? path.substring(OFFICIAL.length())
                : path;
    }

    /** Returns the fully qualified reference. A digest takes precedence over a tag. */
    public String canonical() {
        return repository() + suffix();
    }

    /** Returns the reference without Docker Hub's defaults. */
    public String familiar() {
        return familiarRepository() + suffix();
    }

    private String suffix() {
        if (!digest.isEmpty()) {
            return "@" + digest;
        }
        return tag.isEmpty() ? "" : ":" + tag;
    }

    /** Returns the manifest reference for registry URLs: the digest, or else the tag. */
    public String version() {
        return digest.isEmpty() ? tag : digest;
    }
}
