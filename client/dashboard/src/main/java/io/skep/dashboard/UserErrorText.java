package io.skep.dashboard;

import io.skep.common.RpcErrors;
import java.util.regex.Pattern;

/**
 * Removes implementation details from an error message before {@code skep} or the dashboard shows it: the gRPC prefix
 * that the API keeps for compatibility with Docker, Java class names and stack frames.
 */
public final class UserErrorText {
    /** Matches a stack frame in plain text, or escaped in a JSON string. */
    private static final Pattern STACK_FRAME =
            Pattern.compile("(?:\\n\\t|\\\\n\\\\t)(?:at [^\\s\"(]+\\([^\\n\")]*\\)|\\.\\.\\. \\d+ more)");

    private static final String EXCEPTION = "\\b(?:javax?|jdk|sun|io|org|com)\\.[\\w.$]{0,200}(?:Exception|Error)\\b";
    private static final Pattern EXCEPTION_PREFIX = Pattern.compile(EXCEPTION + ": ");
    private static final Pattern EXCEPTION_ALONE = Pattern.compile(EXCEPTION);

    private UserErrorText() {}

    /** Cleans a plain message, or a JSON document that contains one; JSON stays valid. */
    public static String clean(String message) {
        String text = RpcErrors.withoutPrefixes(message);
        text = STACK_FRAME.matcher(text).replaceAll("");
        text = EXCEPTION_PREFIX.matcher(text).replaceAll("");
        return EXCEPTION_ALONE.matcher(text).replaceAll("internal error");
    }
}
