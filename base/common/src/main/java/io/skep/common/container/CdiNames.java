package io.skep.common.container;

import java.util.regex.Pattern;

/** The syntax of names in the Container Device Interface (CDI): {@code vendor.com/class=name}. */
public final class CdiNames {
    private static final String KIND_PART = "[A-Za-z](?:[\\w.-]*[A-Za-z0-9])?";
    private static final Pattern NAME =
            Pattern.compile(KIND_PART + "/" + KIND_PART + "=[A-Za-z0-9](?:[\\w.:-]*[A-Za-z0-9])?");
    private static final int LENGTH_MAX = 512;

    private CdiNames() {}

    public static boolean isValid(String name) {
        return name.length() <= LENGTH_MAX && NAME.matcher(name).matches();
    }
}
