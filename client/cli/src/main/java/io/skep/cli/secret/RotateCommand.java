package io.skep.cli.secret;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.JsonView;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep secret rotate} and {@code skep config rotate}: start a rotation and show its progress. */
@Command(name = "rotate", mixinStandardHelpOptions = true)
final class RotateCommand implements Callable<Integer> {
    /** Exceeds the daemon's limit, so the daemon rejects a truncated file with an error that states that limit. */
    private static final int READ_BYTES_MAX = 1_024_000;

    private static final PollLoop POLL = PollLoop.backingOff(Duration.ofMillis(500), 2);

    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    private final String kind;
    private final InputStream standardInput;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "NAME", description = "Name, as ls shows it")
    private String name = "";

    @Parameters(index = "1", paramLabel = "FILE", description = "File with the new content, or - for standard input")
    private String file = "";

    @Option(
            names = {"-d", "--detach"},
            description = "Start the rotation and exit")
    private boolean detach;

    @Option(names = "--dry-run", description = "Show whether the content differs and which services would be updated")
    private boolean dryRun;

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Roll back if a new task has not started within this time (default: 10m)")
    private @Nullable Duration timeout;

    RotateCommand(CommandContext terminal, String kind, InputStream standardInput) {
        this.terminal = terminal;
        this.kind = kind;
        this.standardInput = standardInput;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        format.requireDryRunForJson(dryRun);
        String path = SecretCommand.path(kind, name);
        Map<String, Object> request = new HashMap<>(
                Map.of("Data", Base64.getEncoder().encodeToString(read(file, standardInput)), "DryRun", dryRun));
        if (timeout != null) {
            request.put("Timeout", TimeUnit.NANOSECONDS.convert(timeout));
        }
        JsonView response = daemon.api().post(path + "/rotate", request);
        if (format.isJson()) {
            terminal.printJson(response);
            return CommandLine.ExitCode.OK;
        }

        String version = "Version " + JsonFields.text(response, "Version") + " of " + kind + " "
                + JsonFields.text(response, "Name");
        boolean changed = response.flag("Changed");
        terminal.out()
                .println(version
                        + (!changed
                                ? " already has this content."
                                : dryRun ? " would become current." : " is now current."));
        List<String> services = response.list("Services").stream()
                .map(service -> JsonFields.text(service, "Name"))
                .toList();
        if (!services.isEmpty()) {
            terminal.out().println((dryRun ? "Would update " : "Updating ") + String.join(", ", services) + ".");
        }
        JsonView rotation = response.at("Rotation");
        if (!detach
                && rotation.has()
                && (!services.isEmpty() || JsonFields.text(rotation, "State").equals("rolling"))) {
            follow(path + "/versions", rotation);
        }
        return CommandLine.ExitCode.OK;
    }

    static byte[] read(String file, InputStream standardInput) throws IOException {
        if (file.equals("-")) {
            return standardInput.readNBytes(READ_BYTES_MAX);
        }
        Path path = Path.of(file);
        if (Files.isDirectory(path)) {
            throw new IOException("failed to read " + file + ": it is a directory");
        }
        try (InputStream content = Files.newInputStream(path)) {
            return content.readNBytes(READ_BYTES_MAX);
        }
    }

    private void follow(String path, JsonView started) throws IOException, InterruptedException {
        JsonView rotation = started;
        PollLoop.OutageLimit outage = terminal.outageLimit("the rotation");
        Set<String> reported = new HashSet<>();
        while (!JsonFields.text(rotation, "State").equals("rolled-back")) {
            boolean completed = JsonFields.text(rotation, "State").equals("completed");
            for (JsonView service : rotation.list("Services")) {
                if ((completed || JsonFields.text(service, "State").equals("updated"))
                        && reported.add(JsonFields.text(service, "ID"))) {
                    terminal.out().println("  " + JsonFields.text(service, "Name") + ": updated");
                }
            }
            if (completed) {
                terminal.out().println("Rotated " + kind + " " + name + ".");
                return;
            }
            JsonView next = POLL.until(_ -> outage.attempt(() -> daemon.api().get(path)))
                    .at("Rotation");
            if (!next.has() || !JsonFields.text(next, "StartedAt").equals(JsonFields.text(started, "StartedAt"))) {
                throw new IOException("this rotation has ended and the " + kind + " has changed again; see \"skep "
                        + kind + " versions " + name + "\"");
            }
            rotation = next;
        }
        throw new IOException("failed to rotate " + kind + " " + name + ": " + JsonFields.message(rotation, "Error")
                + "\nThe previous version is current again, and its services are being rolled back.");
    }
}
