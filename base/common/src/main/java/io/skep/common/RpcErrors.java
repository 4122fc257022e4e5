package io.skep.common;

import java.util.Locale;
import java.util.regex.Pattern;

/** The text of a gRPC error in Go. Docker's API returns it, and scripts match on it. */
public final class RpcErrors {
    private static final Pattern PREFIX = Pattern.compile("rpc error: code = \\w+ desc = ");

    private RpcErrors() {}

    /**
     * Returns the description with the prefix for a status code.
     *
     * @param code the name of the code in Java, such as {@code NOT_FOUND}
     */
    public static String format(String code, String description) {
        StringBuilder name = new StringBuilder();
        for (String word : code.split("_", -1)) {
            name.append(word.charAt(0)).append(word.substring(1).toLowerCase(Locale.ROOT));
        }
        return "rpc error: code = " + name + " desc = " + description;
    }

    /** Removes every such prefix from a message. */
    public static String withoutPrefixes(String message) {
        return PREFIX.matcher(message).replaceAll("");
    }
}
