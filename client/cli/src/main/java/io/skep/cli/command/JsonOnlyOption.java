package io.skep.cli.command;

import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The {@code --format} option of commands that always print JSON. */
public final class JsonOnlyOption {
    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            defaultValue = "json",
            description = "Output format: always json")
    void check(String format) {
        if (!format.equalsIgnoreCase("json")) {
            throw new ParameterException(spec.commandLine(), "invalid --format \"" + format + "\": expected json");
        }
    }
}
