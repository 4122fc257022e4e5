package io.skep.cli.container;

import io.skep.apitypes.service.OneOffRequest;
import io.skep.cli.command.LocalTerminal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that {@code skep exec} and {@code skep run} share. */
final class ProcessOptions {
    @Option(
            names = {"-e", "--env"},
            paramLabel = "NAME[=VALUE]",
            description = "Environment variable; without a value, the one that it has here")
    private List<String> variables = new ArrayList<>();

    @Option(
            names = {"-u", "--user"},
            paramLabel = "USER[:GROUP]",
            description = "User to run the command as")
    private String user = "";

    @Option(
            names = {"-w", "--workdir"},
            paramLabel = "DIR",
            description = "Working directory in the container")
    private String directory = "";

    @Option(
            names = {"-T", "--no-tty", "--no-TTY"},
            description = "Allocate no terminal")
    private boolean noTerminal;

    @Option(
            names = {"-t", "--tty"},
            description = "Allocate a terminal, unless input or output is redirected (default)")
    private @Nullable Boolean terminal;

    @Option(
            names = {"-i", "--interactive"},
            description = "Pass standard input on (default); --interactive=false does not")
    private @Nullable Boolean interactive;

    /** Adds variables that those of the options override. */
    void addDefaults(Map<String, String> defaults) {
        defaults.forEach((name, value) -> variables.addFirst(name + "=" + value));
    }

    boolean passesInput() {
        return !Boolean.FALSE.equals(interactive);
    }

    /** Returns the terminal to pass on, or null. */
    @Nullable
    LocalTerminal terminal() {
        return noTerminal || Boolean.FALSE.equals(terminal) || !passesInput() ? null : LocalTerminal.find();
    }

    /** Returns the body of a request that creates an exec process. */
    Map<String, Object> request(List<String> command, boolean withTerminal, Map<String, String> environment) {
        Map<String, Object> request = new LinkedHashMap<>();
        request.put("Cmd", words(command));
        request.put("Env", variables(environment));
        request.put("User", user);
        request.put("WorkingDir", directory);
        request.put("Tty", withTerminal);
        request.put("AttachStdin", passesInput());
        request.put("AttachStdout", true);
        request.put("AttachStderr", true);
        List<Integer> size = consoleSize(withTerminal);
        if (!size.isEmpty()) {
            request.put("ConsoleSize", size);
        }
        return request;
    }

    OneOffRequest oneOffRequest(
            List<String> entrypoint,
            List<String> command,
            String taskId,
            OneOffRequest.@Nullable Variant variant,
            boolean withTerminal,
            Map<String, String> environment) {
        return new OneOffRequest(
                words(command),
                variables(environment),
                user,
                directory,
                withTerminal,
                passesInput() && !(variant != null && variant.detach()),
                consoleSize(withTerminal),
                false,
                entrypoint,
                taskId,
                variant);
    }

    private static List<String> words(List<String> command) {
        return command.indexOf("--") == 0 ? command.subList(1, command.size()) : command;
    }

    private List<String> variables(Map<String, String> environment) {
        return variables.stream()
                .filter(each -> each.contains("=") || environment.containsKey(each))
                .map(each -> each.contains("=") ? each : each + "=" + environment.get(each))
                .toList();
    }

    private static List<Integer> consoleSize(boolean withTerminal) {
        return withTerminal
                ? LocalTerminal.size()
                        .map(size -> List.of(size.rows(), size.columns()))
                        .orElse(List.of())
                : List.of();
    }
}
