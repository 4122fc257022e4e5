package io.skep.api.http;

import com.google.protobuf.Timestamp;
import io.skep.apitypes.ApiException;
import io.skep.common.Times;
import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.time.temporal.TemporalAccessor;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses timestamps and durations in request parameters. */
public final class TimeParameters {
    private static final Pattern AGO_PART = Pattern.compile("(\\d{1,9}(?:\\.\\d{1,9})?)(h|ms|m|s|us)");
    private static final Pattern AGO = Pattern.compile("(?:" + AGO_PART + "){1,5}");

    private TimeParameters() {}

    /**
     * Parses a Unix timestamp with an optional fraction, or RFC 3339 with an optional time of day and zone. The zone
     * defaults to this host's.
     *
     * @throws ApiException 400 if the text is neither
     */
    public static Timestamp parse(String name, String text) {
        try {
            int dot = text.indexOf('.');
            String seconds = dot < 0 ? text : text.substring(0, dot);
            if (seconds.matches("-?[0-9]+")) {
                String fraction = dot < 0 ? "" : text.substring(dot + 1);
                if (!fraction.matches("[0-9]{0,9}")) {
                    throw new NumberFormatException("fraction");
                }
                int nanos = fraction.isEmpty() ? 0 : Integer.parseInt((fraction + "00000000").substring(0, 9));
                return Timestamp.newBuilder()
                        .setSeconds(Long.parseLong(seconds))
                        .setNanos(nanos)
                        .build();
            }
            return Times.of(parseRfc3339(text));
        } catch (DateTimeException | NumberFormatException e) {
            throw new ApiException(
                    400,
                    "invalid value for " + name + ": \"" + text + "\": expected a Unix timestamp or RFC 3339 time");
        }
    }

    private static Instant parseRfc3339(String text) {
        if (text.indexOf('T') < 0) {
            return LocalDate.parse(text).atStartOfDay(ZoneId.systemDefault()).toInstant();
        }
        TemporalAccessor time =
                DateTimeFormatter.ISO_DATE_TIME.parseBest(text, OffsetDateTime::from, LocalDateTime::from);
        return time instanceof LocalDateTime local
                ? local.atZone(ZoneId.systemDefault()).toInstant()
                : Instant.from(time);
    }

    /**
     * Parses a time as {@link #parse} does, or a Go duration before {@code now}, such as 1h30m.
     *
     * @throws ApiException 400 if the text is neither
     */
    public static Instant parseTimeOrDuration(String name, String text, Instant now) {
        Matcher whole = AGO.matcher(text);
        if (text.isEmpty() || !whole.matches()) {
            return Times.of(parse(name, text));
        }
        Duration ago = Duration.ZERO;
        Matcher part = AGO_PART.matcher(text);
        while (part.find()) {
            BigDecimal nanos = new BigDecimal(part.group(1)).multiply(BigDecimal.valueOf(nanos(part.group(2))));
            ago = ago.plusNanos(nanos.longValue());
        }
        return now.minus(ago);
    }

    private static long nanos(String unit) {
        return switch (unit) {
            case "h" -> 3_600_000_000_000L;
            case "m" -> 60_000_000_000L;
            case "s" -> 1_000_000_000L;
            case "ms" -> 1_000_000L;
            default -> 1_000L;
        };
    }

    public static int compare(Timestamp a, Timestamp b) {
        return a.getSeconds() != b.getSeconds()
                ? Long.compare(a.getSeconds(), b.getSeconds())
                : Integer.compare(a.getNanos(), b.getNanos());
    }
}
