package io.skep.cli.logs;

import io.skep.cli.command.TimeConverter;
import java.time.Duration;
import java.time.Instant;
import picocli.CommandLine.ITypeConverter;

/** Parses {@code --since} and {@code --until}. As in Docker, a day means its start, and a number is a Unix time. */
final class LogTimeConverter implements ITypeConverter<Instant> {
    @Override
    public Instant convert(String text) {
        if (text.matches("[0-9]{1,11}(\\.[0-9]{1,9})?")) {
            return Instant.EPOCH.plus(Duration.parse("PT" + text + "S"));
        }
        return new TimeConverter().convert(text.matches("[0-9]{4}-[0-9]{2}-[0-9]{2}") ? text + "T00:00" : text);
    }
}
