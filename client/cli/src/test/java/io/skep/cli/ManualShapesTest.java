package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.Writer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;
import picocli.CommandLine.ParseResult;

/**
 * What apps' manuals type after {@code docker} is valid after {@code skep}. {@code bin/trial compose-compare} checks
 * the effects.
 */
class ManualShapesTest {
    @ParameterizedTest
    @CsvFileSource(resources = "manual-shapes.txt", delimiter = '\t')
    void isAccepted(String shape) {
        String[] arguments = LeadingOptions.moveToCommand(shape.split(" ", -1));

        ParseResult parsed = Main.commandLine(CliRun.context(Writer.nullWriter(), Writer.nullWriter()), arguments)
                .parseArgs(arguments);

        assertThat(parsed.asCommandLineList())
                .allSatisfy(
                        command -> assertThat(command.getUnmatchedArguments()).isEmpty());
    }
}
