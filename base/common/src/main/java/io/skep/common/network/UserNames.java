package io.skep.common.network;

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
}
