package io.skep.cli.command;

import io.skep.common.text.ByteSizes;
import picocli.CommandLine;

/** Parses a size such as {@code 512m} to bytes. */
public final class SizeConverter implements CommandLine.ITypeConverter<Long> {
    @Override
    public Long convert(String text) {
        try {
            return ByteSizes.parse(text);
        } catch (IllegalArgumentException e) {
            throw new CommandLine.TypeConversionException(e.getMessage());
        }
    }
}
