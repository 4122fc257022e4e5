package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.cli.command.CommandContext;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class ErrorReporterTest {
    @Test
    void removesRpcPrefix() {
        Exception failure = new IOException("rpc error: code = InvalidArgument desc = invalid role \"boss\"");

        assertThat(errorOutput(failure, Map.of())).isEqualTo("skep: invalid role \"boss\"\n");
    }

    @Test
    void removesJavaClassNamesAndStackFrames() {
        assertThat(errorOutput(new IOException(new IOException("disk full")), Map.of()))
                .isEqualTo("skep: disk full\n");
        assertThat(errorOutput(
                        new IOException(
                                "failed to push: java.lang.NullPointerException\n\tat io.skep.Push.run(Push.java:7)"),
                        Map.of()))
                .isEqualTo("skep: failed to push: internal error\n");
    }

    @Test
    void printsStackTraceOnlyOnRequest() {
        Exception bug = new IllegalStateException("broken invariant");

        assertThat(errorOutput(bug, Map.of()))
                .isEqualTo("skep: internal error; run the command with SKEP_DEBUG=1 and report the output\n");
        assertThat(errorOutput(bug, Map.of("SKEP_DEBUG", "1")))
                .contains("IllegalStateException: broken invariant", "at io.skep.cli.");
    }

    @Test
    void anErrorOfTheJvmIsOneLineToo() {
        assertThat(errorOutput(new UnsatisfiedLinkError("no libc"), Map.of()))
                .isEqualTo("skep: internal error; run the command with SKEP_DEBUG=1 and report the output\n");
    }

    private static String errorOutput(Throwable failure, Map<String, String> environment) {
        StringWriter err = new StringWriter();
        CommandContext terminal = new CommandContext(
                new PrintWriter(new StringWriter()),
                new PrintWriter(err),
                environment,
                InstantSource.system(),
                _ -> new char[0]);
        CommandLine skep = Main.commandLine(terminal);
        Callable<Integer> failing = () -> {
            if (failure instanceof Error error) {
                throw error;
            }
            throw (Exception) failure;
        };
        skep.addSubcommand("fail", new CommandLine(CommandLine.Model.CommandSpec.wrapWithoutInspection(failing)));
        // A subcommand that is added later does not inherit the stream.
        skep.setErr(skep.getErr());

        assertThat(skep.execute("fail")).isEqualTo(1);
        return err.toString();
    }
}
