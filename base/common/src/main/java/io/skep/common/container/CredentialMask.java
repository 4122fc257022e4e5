package io.skep.common.container;

import java.util.regex.Pattern;

/** Masks credentials in the options of volume and log drivers, which have no separate field for secrets. */
public final class CredentialMask {
    private static final String MASK = "********";
    private static final Pattern SENSITIVE = Pattern.compile("(?i)pass|pwd|secret|token|key|credential|://[^/@ ]*+@");

    /** CIFS reads a doubled comma as part of the password, and accepts {@code user=NAME%PASSWORD}. */
    private static final Pattern MOUNT_PASSWORD =
            Pattern.compile("(?i)(?<![^,])(\\s*(?:pass(?:word)?2?=|secret=|user(?:name)?=[^,%]*+%))(?:[^,]++|,,)*+");

    private CredentialMask() {}

    /** Returns whether a text names a credential, or has a URL with one. */
    public static boolean looksSensitive(String text) {
        return SENSITIVE.matcher(text).find();
    }

    /** Masks the passwords in the comma-separated options of {@code mount -o}. */
    public static String mountOptions(String options) {
        // After sep=, another character separates the options.
        return options.startsWith("sep=")
                ? MASK
                : MOUNT_PASSWORD.matcher(options).replaceAll("$1" + MASK);
    }

    /** Returns a volume option's value as it may be shown. Any option of a plugin may be a credential. */
    public static String volumeOption(String driver, String name, String value) {
        if (!driver.isEmpty() && !driver.equals("local")) {
            return MASK;
        }
        return name.equals("o") ? mountOptions(value) : value;
    }

    /** Returns a log option's value as it may be shown. */
    public static String logOption(String name, String value) {
        return looksSensitive(name + " " + value) ? MASK : value;
    }
}
