package io.skep.common.text;

import java.math.BigDecimal;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses and formats durations in Go syntax, such as {@code 1m30s}. */
public final class GoDuration {
    private static final Pattern PART = Pattern.compile("(\\d+\\.?\\d*|\\.\\d+)(ns|us|µs|μs|ms|s|m|h)?");
    private static final Map<String, Long> NANOS = Map.of(
            "ns", 1L,
            "us", 1_000L,
            "µs", 1_000L,
            "μs", 1_000L,
            "ms", 1_000_000L,
            "s", 1_000_000_000L,
            "m", 60_000_000_000L,
            "h", 3_600_000_000_000L);

    private GoDuration() {}

    /**
     * Parses a duration into nanoseconds.
     *
     * @throws IllegalArgumentException with Go's error message if the duration is invalid
     */
    public static long parse(String text) {
        boolean negative = text.startsWith("-");
        String rest = negative || text.startsWith("+") ? text.substring(1) : text;
        if (rest.equals("0")) {
            return 0;
        }
        BigDecimal nanos = BigDecimal.ZERO;
        Matcher part = PART.matcher(rest);
        int at = 0;
        while (at < rest.length()) {
            if (!part.find(at) || part.start() != at) {
                throw new IllegalArgumentException("time: invalid duration \"" + text + "\"");
            }
            if (part.group(2) == null) {
                String unit = rest.substring(part.end()).split("[0-9.]", 2)[0];
                throw new IllegalArgumentException(
                        unit.isEmpty()
                                ? "time: missing unit in duration \"" + text + "\""
                                : "time: unknown unit \"" + unit + "\" in duration \"" + text + "\"");
            }
            nanos = nanos.add(new BigDecimal(part.group(1)).multiply(BigDecimal.valueOf(unit(part.group(2)))));
            at = part.end();
        }
        if (rest.isEmpty() || nanos.compareTo(BigDecimal.valueOf(Long.MAX_VALUE)) > 0) {
            throw new IllegalArgumentException("time: invalid duration \"" + text + "\"");
        }
        return negative ? -nanos.longValue() : nanos.longValue();
    }

    /** Formats a duration as Go does. */
    public static String format(long nanos) {
        if (nanos == 0) {
            return "0s";
        }
        long size = Math.abs(nanos);
        String sign = nanos < 0 ? "-" : "";
        if (size < 1_000_000_000L) {
            String unit = size < 1_000 ? "ns" : size < 1_000_000 ? "µs" : "ms";
            return sign + number(BigDecimal.valueOf(size).divide(BigDecimal.valueOf(unit(unit)))) + unit;
        }
        long hours = size / 3_600_000_000_000L;
        long minutes = size / 60_000_000_000L % 60;
        String seconds = number(BigDecimal.valueOf(size % 60_000_000_000L, 9)) + "s";
        return sign + (hours > 0 ? hours + "h" : "") + (hours > 0 || minutes > 0 ? minutes + "m" : "") + seconds;
    }

    private static long unit(String name) {
        return NANOS.getOrDefault(name, 1L);
    }

    private static String number(BigDecimal number) {
        return number.signum() == 0 ? "0" : number.stripTrailingZeros().toPlainString();
    }
}
