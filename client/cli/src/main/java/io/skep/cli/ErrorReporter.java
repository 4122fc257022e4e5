package io.skep.cli;

import io.skep.certs.CredentialException;
import io.skep.config.ConfigurationException;
import io.skep.dashboard.UserErrorText;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import picocli.CommandLine;

/**
 * Prints the errors of {@code skep}, one line each and without gRPC prefixes or Java class names. The stack trace of an
 * internal error is printed only if {@value #DEBUG_VARIABLE} is set.
 */
final class ErrorReporter {
    private static final String DEBUG_VARIABLE = "SKEP_DEBUG";

    private final boolean debug;

    ErrorReporter(Map<String, String> environment) {
        this.debug = !environment.getOrDefault(DEBUG_VARIABLE, "").isEmpty();
    }

    /** Reports invalid options or arguments. */
    int reportUsageError(CommandLine.ParameterException failure, Supplier<CommandLine> skep) {
        CommandLine command = failure.getCommandLine();
        String message = GlobalOptions.describe(failure);
        Optional<String> suggestion = failure instanceof CommandLine.UnmatchedArgumentException unmatched
                        && message.equals(failure.getMessage())
                ? CommandSuggestions.describe(unmatched, skep)
                : Optional.empty();
        print(
                command.getErr(),
                suggestion.orElse(message + "; see: " + command.getCommandSpec().qualifiedName() + " --help"));
        return command.getCommandSpec().exitCodeOnInvalidInput();
    }

    /** Reports a failed command. */
    int reportFailure(Exception failure, CommandLine command, CommandLine.ParseResult parsed) {
        PrintWriter err = command.getErr();
        switch (failure) {
            case CredentialException e -> print(err, String.valueOf(e.getMessage()));
            case ConfigurationException e -> {
                err.println("skep: " + e.getMessage());
                return e.isUsage() ? CommandLine.ExitCode.USAGE : CommandLine.ExitCode.SOFTWARE;
            }
            case IOException e -> print(err, describe(e));
            case UncheckedIOException e -> print(err, describe(Objects.requireNonNull(e.getCause())));
            default -> reportInternalError(failure, err);
        }
        return CommandLine.ExitCode.SOFTWARE;
    }

    /** Runs the parsed command. picocli reports only exceptions, and would leave an error to the JVM's stack trace. */
    int execute(CommandLine.ParseResult parsed) {
        try {
            return new CommandLine.RunLast().execute(parsed);
        } catch (LinkageError | VirtualMachineError | AssertionError e) {
            reportInternalError(e, parsed.commandSpec().commandLine().getErr());
            return CommandLine.ExitCode.SOFTWARE;
        }
    }

    private void reportInternalError(Throwable failure, PrintWriter err) {
        if (debug) {
            print(err, "internal error; please report it with this output:");
            failure.printStackTrace(err);
        } else {
            print(err, "internal error; run the command with " + DEBUG_VARIABLE + "=1 and report the output");
        }
    }

    private static String describe(IOException failure) {
        return switch (failure) {
            case NoSuchFileException e -> e.getFile() + " does not exist";
            case FileAlreadyExistsException e -> e.getFile() + " already exists";
            case AccessDeniedException e ->
                e.getFile() + ": permission denied; run as its owner, or choose another directory";
            case FileSystemException e when e.getReason() != null -> e.getFile() + ": " + e.getReason();
            default -> Objects.requireNonNullElse(failure.getMessage(), "input/output error");
        };
    }

    private static void print(PrintWriter err, String message) {
        err.println("skep: " + UserErrorText.clean(message).replaceAll("\\s*[\r\n]+\\s*", " "));
    }
}
