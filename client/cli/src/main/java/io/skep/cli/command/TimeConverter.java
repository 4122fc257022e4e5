package io.skep.cli.command;

import java.time.Instant;
import java.time.InstantSource;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeParseException;
import java.util.Locale;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses the time of {@code --at}: RFC 3339, a local date or time, or a duration before now. */
public final class TimeConverter implements ITypeConverter<Instant> {
    public static final String HELP =
            "Use the last backup up to this time: 2026-03-01T03:00:00Z, a local time or day, or an age"
                    + " such as 36h (default: the latest)";

    @Override
    public Instant convert(String text) {
        String time = text.strip().toUpperCase(Locale.ROOT).replace(' ', 'T');
        ZoneId zone = ZoneId.systemDefault();
        try {
            if (!time.contains("-")) {
                return InstantSource.system().instant().minus(new DurationConverter().convert(time));
            } else if (!time.contains("T")) {
                return LocalDate.parse(time).atTime(LocalTime.MAX).atZone(zone).toInstant();
            }
            return time.matches(".*T.*[Z+-].*")
                    ? OffsetDateTime.parse(time).toInstant()
                    : LocalDateTime.parse(time).atZone(zone).toInstant();
        } catch (DateTimeParseException | TypeConversionException _) {
            throw new TypeConversionException(
                    "expected a time such as 2026-03-01T03:00:00Z, \"2026-03-01 04:00\" or 2026-03-01, or an age such as 36h");
        }
    }
}
