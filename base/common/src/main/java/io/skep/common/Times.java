package io.skep.common;

import com.google.protobuf.Timestamp;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.temporal.ChronoField;
import java.util.Locale;

/** Converts between {@link Instant} and protobuf timestamps, and formats times as Go does. */
public final class Times {
    private static final DateTimeFormatter TRIMMED = formatter(0);
    private static final DateTimeFormatter FIXED = formatter(9);

    private Times() {}

    public static Timestamp of(Instant instant) {
        return Timestamp.newBuilder()
                .setSeconds(instant.getEpochSecond())
                .setNanos(instant.getNano())
                .build();
    }

    public static Instant of(Timestamp timestamp) {
        return Instant.ofEpochSecond(timestamp.getSeconds(), timestamp.getNanos());
    }

    /** Formats a time as RFC 3339 in UTC, without trailing zeros in the fraction: Go's {@code RFC3339Nano}. */
    public static String format(Instant time) {
        return TRIMMED.format(time);
    }

    /** Formats a time as RFC 3339 in UTC with nine fractional digits, so that log lines align. */
    public static String formatFixedWidth(Instant time) {
        return FIXED.format(time);
    }

    private static DateTimeFormatter formatter(int fractionDigitsMin) {
        return new DateTimeFormatterBuilder()
                .appendPattern("uuuu-MM-dd'T'HH:mm:ss")
                .appendFraction(ChronoField.NANO_OF_SECOND, fractionDigitsMin, 9, true)
                .appendLiteral('Z')
                .toFormatter(Locale.ROOT)
                .withZone(ZoneOffset.UTC);
    }
}
