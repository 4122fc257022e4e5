package io.skep.common;

import java.util.regex.Pattern;

/** The names of the config in which {@code skep stack deploy} records what a rollback returns to. */
public final class StackRecords {

    private static final String INFIX = "_skep-rollback-";
    private static final Pattern NAME = Pattern.compile(".+" + INFIX + "[0-9]{1,15}");

    private StackRecords() {}

    public static String name(String stack, long number) {
        return stack + INFIX + number;
    }

    /** Identifies a record by its name, which cannot change after the manager has validated the content. */
    public static boolean isRecord(String configName) {
        return configName.contains(INFIX) && NAME.matcher(configName).matches();
    }

    public static String previousName(String recordName) {
        return recordName.substring(0, recordName.lastIndexOf('-') + 1) + (number(recordName) - 1);
    }

    public static long number(String recordName) {
        return Long.parseLong(recordName.substring(recordName.lastIndexOf('-') + 1));
    }
}
