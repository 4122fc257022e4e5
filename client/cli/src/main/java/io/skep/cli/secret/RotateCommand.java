package io.skep.cli.secret;

import com.google.protobuf.ByteString;
import io.skep.apitypes.rotation.RotateRequest;
import io.skep.apitypes.rotation.RotateResponse;
import io.skep.apitypes.rotation.RotationRoutes;
import io.skep.apitypes.rotation.RotationStatus;
import io.skep.apitypes.rotation.VersionUser;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.dashboard.UserErrorText;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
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
        var call = RotationRoutes.rotate(kind)
                .at(SecretCommand.validName(kind, name))
                .withBody(new RotateRequest(
                        ByteString.copyFrom(read(file, standardInput)),
                        "",
                        false,
                        null,
                        null,
                        timeout == null ? null : TimeUnit.NANOSECONDS.convert(timeout),
                        dryRun));
        if (format.isJson()) {
            terminal.printJson(daemon.api().json(call));
            return CommandLine.ExitCode.OK;
        }
        RotateResponse response = daemon.api().call(call);

        String version = "Version " + response.version() + " of " + kind + " " + JsonFields.printable(response.name());
        boolean changed = response.changed();
        terminal.out()
                .println(version
                        + (!changed
                                ? " already has this content."
                                : dryRun ? " would become current." : " is now current."));
        List<String> services = response.services().stream()
                .map(service -> JsonFields.printable(service.name()))
                .toList();
        if (!services.isEmpty()) {
            terminal.out().println((dryRun ? "Would update " : "Updating ") + String.join(", ", services) + ".");
        }
        RotationStatus rotation = response.rotation();
        if (!detach && rotation != null && (!services.isEmpty() || rotation.state() == RotationStatus.State.ROLLING)) {
            follow(rotation);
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

    private void follow(RotationStatus started) throws IOException, InterruptedException {
        RotationStatus rotation = started;
        PollLoop.OutageLimit outage = terminal.outageLimit("the rotation");
        Set<String> reported = new HashSet<>();
        while (rotation.state() != RotationStatus.State.ROLLED_BACK) {
            boolean completed = rotation.state() == RotationStatus.State.COMPLETED;
            for (VersionUser service : rotation.services()) {
                if ((completed || service.state() == VersionUser.State.UPDATED) && reported.add(service.id())) {
                    terminal.out().println("  " + JsonFields.printable(service.name()) + ": updated");
                }
            }
            if (completed) {
                terminal.out().println("Rotated " + kind + " " + name + ".");
                return;
            }
            RotationStatus next = POLL.until(_ -> outage.attempt(() ->
                            daemon.api().call(RotationRoutes.versions(kind).at(name))))
                    .rotation();
            if (next == null || !next.startedAt().equals(started.startedAt())) {
                throw new IOException("this rotation has ended and the " + kind + " has changed again; see \"skep "
                        + kind + " versions " + name + "\"");
            }
            rotation = next;
        }
        throw new IOException("failed to rotate " + kind + " " + name + ": "
                + JsonFields.printable(UserErrorText.clean(rotation.error()))
                + "\nThe previous version is current again, and its services are being rolled back.");
    }
}
