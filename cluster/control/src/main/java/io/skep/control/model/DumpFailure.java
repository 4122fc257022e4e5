package io.skep.control.model;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The error text of a backup's dump command. It ends with the command's output, which may contain passwords from the
 * service's environment, so it is cut off for logs, node conditions and callers who may not read that environment.
 */
public final class DumpFailure {
    private static final Pattern WITH_OUTPUT =
            Pattern.compile("(the dump command in container ([^. ]*)\\S* exited with -?[0-9]+): .*", Pattern.DOTALL);

    private DumpFailure() {}

    public static String subject(String containerName) {
        return "the dump command in container " + containerName;
    }

    public static String exited(String containerName, int code, String output) {
        return subject(containerName) + " exited with " + code + (output.isEmpty() ? "" : ": " + output);
    }

    /** Returns any error without the output of a dump command. */
    public static String withoutOutput(String error) {
        return WITH_OUTPUT.matcher(error).replaceFirst("$1");
    }

    /** Returns the name of the service whose output an error contains, or an empty string. */
    public static String serviceName(String error) {
        Matcher matcher = WITH_OUTPUT.matcher(error);
        return matcher.find() ? matcher.group(2) : "";
    }
}
