package io.skep.cli.command;

import java.util.Locale;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** The values of a {@code --format} option. */
public enum OutputFormat {
    TEXT,
    JSON;

    public static final class Converter implements ITypeConverter<OutputFormat> {
        @Override
        public OutputFormat convert(String text) {
            return switch (text.toLowerCase(Locale.ROOT)) {
                case "text", "table" -> TEXT;
                case "json" -> JSON;
                default -> throw new TypeConversionException("expected text or json");
            };
        }
    }
}
