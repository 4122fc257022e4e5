package io.skep.common.network;

import java.util.List;
import java.util.regex.Pattern;

/** The syntax of the names of users who log in at the proxy. */
public final class UserNames {
    public static final String EXPECTED =
            "1 to 64 letters, digits and the characters ._@-, starting with a letter or digit";

    private static final Pattern NAME = Pattern.compile("[\\p{L}\\p{N}][\\p{L}\\p{N}._@-]{0,63}");

    private UserNames() {}

    public static boolean isValid(String name) {
        return NAME.matcher(name).matches();
    }

    /** Says that no user has a name, and names one that differs only in letter case. */
    public static String unknown(String name, List<String> known) {
        return "user " + name + " not found"
                + known.stream()
                        .filter(name::equalsIgnoreCase)
                        .findFirst()
                        .map(similar -> " (did you mean " + similar + "?)")
                        .orElse("");
    }

    /** Returns a warning for each name in a route's login that no user has. */
    public static List<String> loginWarnings(List<String> login, List<String> known) {
        return login.stream()
                .distinct()
                .filter(name -> !known.contains(name))
                .map(name -> "login: " + unknown(name, known) + "; correct the name, or run \"skep user invite " + name
                        + " --role guest\"")
                .toList();
    }
}
