package io.skep.compose.file;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One port or several consecutive ones. Port 0 lets the cluster choose. */
public record PortRange(int first, int last) {
    private static final Pattern RANGE = Pattern.compile("([0-9]{1,5})(?:-([0-9]{1,5}))?");
    private static final int PORT_MAX = 65535;

    /**
     * Parses {@code 80} or {@code 8000-8010}. The empty text is port 0.
     *
     * @throws IllegalArgumentException with the expected form
     */
    public static PortRange parse(String text) {
        Matcher range = RANGE.matcher(text.isEmpty() ? "0" : text);
        if (range.matches()) {
            int first = Integer.parseInt(range.group(1));
            int last = range.group(2) == null ? first : Integer.parseInt(range.group(2));
            if (first <= last && last <= PORT_MAX) {
                return new PortRange(first, last);
            }
        }
        throw ComposeScalars.invalid(text, "a port up to " + PORT_MAX + ", or a range such as 8000-8010");
    }

    public int size() {
        return last - first + 1;
    }
}
