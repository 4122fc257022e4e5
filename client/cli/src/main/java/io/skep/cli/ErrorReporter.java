package io.skep.cli;

import io.skep.certs.CredentialException;
import io.skep.cli.command.CommandContext;
import io.skep.cli.protect.NodeMayRunException;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.SafeUpdateFailedException;
import io.skep.config.ConfigurationException;
import io.skep.dashboard.UserErrorText;
import io.skep.dashboard.report.CommandFailure;
import io.skep.dashboard.report.CommandFailure.Reason;
import io.skep.dashboard.report.CommandFailure.ServiceLog;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.util.List;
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

    private final CommandContext terminal;
    private final boolean debug;

    ErrorReporter(CommandContext terminal) {
        this.terminal = terminal;
        this.debug = !terminal.environment().getOrDefault(DEBUG_VARIABLE, "").isEmpty();
    }

    /** Reports invalid options or arguments. */
    int reportUsageError(CommandLine.ParameterException failure, Supplier<CommandLine> skep) {
        CommandLine command = failure.getCommandLine();
        String message = GlobalOptions.describe(failure);
        Optional<String> suggestion = failure instanceof CommandLine.UnmatchedArgumentException unmatched
                        && message.equals(failure.getMessage())
                ? CommandSuggestions.describe(unmatched, skep)
                : Optional.empty();
        terminal.report(
                failure.getCause() instanceof CommandLine.TypeConversionException invalid
                        ? CommandFailure.of(Reason.INVALID_VALUE, String.valueOf(invalid.getMessage()))
                        : CommandFailure.of(message));
        print(
                command.getErr(),
                suggestion.orElse(message + "; see: " + command.getCommandSpec().qualifiedName() + " --help"));
        return command.getCommandSpec().exitCodeOnInvalidInput();
    }

    /** Reports a failed command. */
    int reportFailure(Exception failure, CommandLine command, CommandLine.ParseResult parsed) {
        PrintWriter err = command.getErr();
        switch (failure) {
            case CredentialException e -> report(CommandFailure.of(String.valueOf(e.getMessage())), err);
            case ConfigurationException e -> {
                terminal.report(CommandFailure.of(String.valueOf(e.getMessage())));
                err.println("skep: " + e.getMessage());
                return e.isUsage() ? CommandLine.ExitCode.USAGE : CommandLine.ExitCode.SOFTWARE;
            }
            case IOException e -> report(classify(e), err);
            case UncheckedIOException e -> report(classify(Objects.requireNonNull(e.getCause())), err);
            default -> reportInternalError(failure, err);
        }
        return CommandLine.ExitCode.SOFTWARE;
    }

    /** Runs the parsed command. picocli reports only exceptions, and would leave an error to the JVM's stack trace. */
    int execute(CommandLine.ParseResult parsed) {
        // With --help, picocli ignores unknown words, and would print the help of the group.
        CommandLine last = parsed.asCommandLineList().getLast();
        if (RemovedCommands.describe(last.getCommandSpec(), last.getUnmatchedArguments())
                .isPresent()) {
            throw new CommandLine.UnmatchedArgumentException(last, last.getUnmatchedArguments());
        }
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
            report(
                    CommandFailure.of(
                            "internal error; run the command with " + DEBUG_VARIABLE + "=1 and report the output"),
                    err);
        }
    }

    private void report(CommandFailure failure, PrintWriter err) {
        terminal.report(failure);
        print(err, failure.message());
    }

    private static CommandFailure classify(IOException failure) {
        String message = UserErrorText.clean(describe(failure));
        return switch (failure) {
            case ApiStatusException e -> new CommandFailure(Reason.OTHER, message, e.code(), List.of());
            case NodeMayRunException _ -> CommandFailure.of(Reason.NODE_MAY_RUN, message);
            case DeployFailedException e ->
                new CommandFailure(
                        Reason.DEPLOYMENT_FAILED,
                        message,
                        null,
                        e.causes().stream()
                                .map(cause -> new ServiceLog(cause.service(), cause.status(), cause.log()))
                                .toList());
            case SafeUpdateFailedException e ->
                new CommandFailure(
                        Reason.DEPLOYMENT_FAILED,
                        message,
                        null,
                        e.log().isEmpty() ? List.of() : List.of(new ServiceLog(e.failedService(), "", e.log())));
            default -> CommandFailure.of(message);
        };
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
