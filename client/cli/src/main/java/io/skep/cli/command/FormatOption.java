package io.skep.cli.command;

import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The {@code --format} option of commands that print text or JSON. */
public final class FormatOption {
    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            converter = OutputFormat.Converter.class,
            description = "Output format: text or json (default: text)")
    private OutputFormat format = OutputFormat.TEXT;

    public boolean isJson() {
        return format == OutputFormat.JSON;
    }

    /** Rejects JSON outside a dry run, for commands that otherwise print their progress. */
    public void requireDryRunForJson(boolean dryRun) {
        if (isJson() && !dryRun) {
            throw new ParameterException(spec.commandLine(), "--format json needs --dry-run");
        }
    }
}
