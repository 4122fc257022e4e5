package io.skep.builder.plan;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The URL of a remote source: a file served over HTTP, or a Git repository.
 *
 * @param address the URL as written, without the fragment that selects a Git reference and subdirectory
 * @param reference Git branch, tag or commit; empty for the default branch
 * @param subdirectory subdirectory within the repository
 */
public record RemoteUrl(String address, boolean isGit, String reference, String subdirectory) {
    private static final Pattern GIT = Pattern.compile(
            "(?i)(?:(?:git|ssh)://[^#]+|https?://[^#?]+\\.git/?|[\\w.-]+@[\\w.-]+:[^#]+)(?:#(?<part>.*))?");
    private static final Pattern HTTP = Pattern.compile("(?i)https?://.+");
    private static final Pattern LOGIN = Pattern.compile("(?i)(https?|git|ssh)://[^/@\\s]*@");

    /** Parses a Git or HTTP URL. Empty for any other text. */
    public static Optional<RemoteUrl> parse(String text) {
        Matcher git = GIT.matcher(text);
        if (git.matches()) {
            @Nullable String part = git.group("part");
            String[] parts = (part == null ? "" : part).split(":", 2);
            int end = part == null ? text.length() : text.indexOf('#');
            return Optional.of(new RemoteUrl(text.substring(0, end), true, parts[0], parts.length > 1 ? parts[1] : ""));
        }
        return HTTP.matcher(text).matches() ? Optional.of(new RemoteUrl(text, false, "", "")) : Optional.empty();
    }

    /** Redacts the credentials of all URLs in a text. */
    public static String redactCredentials(String text) {
        return LOGIN.matcher(text).replaceAll("$1://xxxxx@");
    }

    /** Removes the credentials from an HTTP URL. SSH URLs are unchanged, because they need the user name. */
    public static String stripUserInfo(String address) {
        return address.replaceFirst("(?i)^(https?://)[^/@]*@", "$1");
    }

    /** Returns the URL's last path segment, or "download" if that is not a usable file name. */
    public String fileName() {
        String path = address.replaceFirst("[?#].*", "").replaceFirst("(?i)^https?://[^/]*", "");
        String name = path.substring(path.lastIndexOf('/') + 1);
        return name.isEmpty() || name.equals("..") || name.equals(".") ? "download" : name;
    }
}
