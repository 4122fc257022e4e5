package io.skep.cli.command;

import picocli.CommandLine.Option;

/** The {@code --format} option of commands that print text or JSON. */
public final class FormatOption {
    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            converter = OutputFormat.Converter.class,
            description = "Output format: text or json (default: text)")
    private OutputFormat format = OutputFormat.TEXT;

    public boolean isJson() {
        return format == OutputFormat.JSON;
    }
}
