package io.skep.dashboard.command;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.common.Digests;
import io.skep.dashboard.command.OfferedCommand.Preview;
import io.skep.http.EngineConnection;
import java.io.PrintWriter;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Previews or runs the commands of one action in order, up to the first that fails. Use it once. */
final class CommandBatch {
    private static final String ERROR_PREFIX = "skep: ";
    private static final int ERRORS_MAX = 10;

    private final CommandInterpreter interpreter;
    private final List<BrowserCommand> commands;
    private final EngineConnection.Dialer dialer;
    private final List<String> acceptedWidenings;
    private final List<String> errors = new ArrayList<>();
    private List<String> refusedWidenings = List.of();

    CommandBatch(
            CommandInterpreter interpreter,
            List<BrowserCommand> commands,
            EngineConnection.Dialer dialer,
            List<String> acceptedWidenings) {
        this.interpreter = interpreter;
        this.commands = commands;
        this.dialer = dialer;
        this.acceptedWidenings = acceptedWidenings;
    }

    Map<String, ?> preview(Consumer<String> lines) {
        String fingerprint = plan(commands, lines);
        List<String> losses = commands.stream()
                .map(BrowserCommand::loss)
                .filter(loss -> !loss.isEmpty())
                .toList();
        return Map.of("Errors", errors, "Fingerprint", fingerprint, "Losses", losses);
    }

    /** Changes nothing unless the plan is still the one that the user has confirmed. */
    Map<String, ?> run(String fingerprint, Consumer<String> lines) {
        String current = plan(
                commands.stream().filter(each -> each.preview() == Preview.PLAN).toList(), _ -> {});
        if (errors.isEmpty() && !current.equals(fingerprint)) {
            errors.add("nothing was done, because the plan has changed; check the new one, and confirm again");
        }
        commands.forEach(command -> execute(command.arguments(), lines, lines));
        return Map.of("Errors", errors, "Widenings", refusedWidenings);
    }

    private String plan(List<BrowserCommand> planned, Consumer<String> lines) {
        MessageDigest digest = Digests.sha256();
        for (BrowserCommand command : planned) {
            switch (command.preview()) {
                case PLAN ->
                    execute(
                            command.dryRun(),
                            lines.andThen(line -> digest.update((line + "\n").getBytes(UTF_8))),
                            lines);
                case ESTIMATE -> execute(command.dryRun(), lines, lines);
                case HELP -> interpreter.description(command.arguments()).forEach(lines);
            }
        }
        return HexFormat.of().formatHex(digest.digest());
    }

    private void execute(List<String> arguments, Consumer<String> output, Consumer<String> warnings) {
        if (!errors.isEmpty()) {
            return;
        }
        List<String> messages = new ArrayList<>();
        int code;
        try (PrintWriter out = OutputLines.to(output);
                PrintWriter err = OutputLines.to(line -> {
                    if (line.startsWith(ERROR_PREFIX) && messages.size() < ERRORS_MAX) {
                        messages.add(line.substring(ERROR_PREFIX.length()));
                    } else {
                        warnings.accept(line);
                    }
                })) {
            code = interpreter.run(arguments, new CommandInterpreter.User(dialer, this::accepts), out, err);
        }
        if (code == 0) {
            messages.forEach(warnings);
        } else {
            errors.addAll(messages.isEmpty() ? List.of("the command exited with status " + code) : messages);
        }
    }

    private boolean accepts(List<String> widenings) {
        boolean accepted = acceptedWidenings.containsAll(widenings);
        if (!accepted) {
            refusedWidenings = widenings;
        }
        return accepted;
    }
}
