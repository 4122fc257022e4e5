package io.skep.common.image;

import java.util.Arrays;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The grammar of image references, such as {@code registry:5000/team/app:1.2@sha256:…}.
 *
 * <p>Each pattern is matched against one length-limited component, so that no input causes excessive backtracking.
 */
public final class ReferenceGrammar {
    /** The maximum length of domain and path together. */
    public static final int NAME_LENGTH_MAX = 255;

    /** The regular expression for a tag. */
    public static final String TAG_SYNTAX = "\\w[\\w.-]{0,127}";

    private static final int DIGEST_LENGTH_MAX = 512;
    private static final String HOST_LABEL = "[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?";
    private static final Pattern DOMAIN =
            Pattern.compile("(?:" + HOST_LABEL + "(?:\\." + HOST_LABEL + ")*|\\[[a-fA-F0-9:]+\\])(?::[0-9]+)?");
    private static final Pattern PATH_COMPONENT = Pattern.compile("[a-z0-9]+(?:(?:\\.|_|__|-+)[a-z0-9]+)*");
    private static final Pattern TAG = Pattern.compile(TAG_SYNTAX);
    private static final Pattern DIGEST =
            Pattern.compile("[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,}");
    private static final Pattern IMAGE_ID = Pattern.compile("[a-f0-9]{64}");

    /** The components of a reference as written: not validated, and without defaults. */
    public record Parts(Optional<String> domain, String path, Optional<String> tag, Optional<String> digest) {}

    private ReferenceGrammar() {}

    /** Splits any text at the separators of a reference. */
    public static Parts split(String text) {
        String rest = text;
        Optional<String> digest = Optional.empty();
        int at = rest.indexOf('@');
        if (at >= 0) {
            digest = Optional.of(rest.substring(at + 1));
            rest = rest.substring(0, at);
        }
        Optional<String> tag = Optional.empty();
        int colon = rest.lastIndexOf(':');
        if (colon > rest.lastIndexOf('/')) {
            tag = Optional.of(rest.substring(colon + 1));
            rest = rest.substring(0, colon);
        }
        int slash = rest.indexOf('/');
        return slash > 0 && looksLikeDomain(rest.substring(0, slash))
                ? new Parts(Optional.of(rest.substring(0, slash)), rest.substring(slash + 1), tag, digest)
                : new Parts(Optional.empty(), rest, tag, digest);
    }

    private static boolean looksLikeDomain(String firstComponent) {
        return firstComponent.indexOf('.') >= 0
                || firstComponent.indexOf(':') >= 0
                || firstComponent.equals("localhost")
                || firstComponent.chars().anyMatch(Character::isUpperCase);
    }

    /** Returns whether the text is a reference, with a digest of any algorithm. An image ID is not a reference. */
    public static boolean isValid(String text) {
        Parts parts = split(text);
        String name = parts.domain().map(domain -> domain + "/").orElse("") + parts.path();
        return name.length() <= NAME_LENGTH_MAX
                && !isImageId(name)
                && parts.domain().map(ReferenceGrammar::isDomain).orElse(true)
                && isPath(parts.path())
                && parts.tag().map(ReferenceGrammar::isTag).orElse(true)
                && parts.digest().map(ReferenceGrammar::isDigest).orElse(true);
    }

    /** Returns whether the text is a registry's host, with an optional port. */
    public static boolean isDomain(String text) {
        return text.length() <= NAME_LENGTH_MAX && DOMAIN.matcher(text).matches();
    }

    /** Returns whether the text is a repository path, such as {@code team/app}. */
    public static boolean isPath(String text) {
        return text.length() <= NAME_LENGTH_MAX
                && Arrays.stream(text.split("/", -1)).allMatch(PATH_COMPONENT.asMatchPredicate());
    }

    public static boolean isTag(String text) {
        return TAG.matcher(text).matches();
    }

    private static boolean isDigest(String text) {
        return text.length() <= DIGEST_LENGTH_MAX && DIGEST.matcher(text).matches();
    }

    /** Returns whether the text is a full image ID without its {@code sha256:} prefix. */
    public static boolean isImageId(String text) {
        return IMAGE_ID.matcher(text).matches();
    }
}
