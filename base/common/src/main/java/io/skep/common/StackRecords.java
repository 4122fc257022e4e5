package io.skep.common;

import java.util.regex.Pattern;

/**
 * Recognizes the configs in which clients before 0.4.0 stored the previous specs of a stack. One stays, with the files
 * and versions that its labels name, until the stack's next deployment.
 */
public final class StackRecords {

    private static final String INFIX = "_skep-rollback-";
    private static final Pattern NAME = Pattern.compile(".+" + INFIX + "[0-9]{1,15}");

    private StackRecords() {}

    public static boolean isRecord(String configName) {
        return configName.contains(INFIX) && NAME.matcher(configName).matches();
    }
}
