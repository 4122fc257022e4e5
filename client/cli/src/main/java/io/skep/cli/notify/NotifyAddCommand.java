package io.skep.cli.notify;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.notification.ChannelRequest;
import io.skep.apitypes.notification.NotificationRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.SecretInput;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep notify add}: creates or replaces a channel. */
@Command(
        name = "add",
        description = "Add a notification channel, or replace all settings of an existing one.",
        footer = "skep notify add phone ntfy https://ntfy.example.org/cluster --token-file token.txt",
        mixinStandardHelpOptions = true)
final class NotifyAddCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "NAME", description = "Name of the channel")
    private String name = "";

    @Parameters(
            index = "1",
            paramLabel = "TYPE",
            description = "ntfy, gotify, discord, slack, telegram, webhook, smtp or heartbeat")
    private String type = "";

    @Parameters(
            index = "2",
            arity = "0..1",
            paramLabel = "URL",
            description =
                    "HTTP or HTTPS URL, for ntfy with the topic; for mail, smtp://HOST (STARTTLS), smtps://HOST (TLS) or smtp+insecure://HOST")
    private String url = "";

    @Option(names = "--url-file", paramLabel = "FILE", description = "File with the URL, if that is secret")
    private @Nullable Path urlFile;

    @Option(names = "--token-file", paramLabel = "FILE", description = "File with a bearer token")
    private @Nullable Path tokenFile;

    @Option(names = "--username", paramLabel = "NAME", description = "User for SMTP or HTTP basic authentication")
    private String username = "";

    @Option(names = "--password-file", paramLabel = "FILE", description = "File with the user's password")
    private @Nullable Path passwordFile;

    @Option(names = "--from", paramLabel = "ADDRESS", description = "Sender of mails")
    private String from = "";

    @Option(names = "--to", paramLabel = "ADDRESS", split = ",", description = "Recipients of mails")
    private List<String> to = new ArrayList<>();

    @Option(
            names = "--ca-cert",
            paramLabel = "FILE",
            description = "CA certificate of the server, if the managers do not trust it")
    private @Nullable Path caCertificate;

    @Option(
            names = "--delay",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "How long a problem must last before it is sent (default: 2m)")
    private @Nullable Duration delay;

    @Option(
            names = "--backups",
            description = "Send a heartbeat only while the backups in all repositories are current")
    private boolean backups;

    NotifyAddCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        if (url.isEmpty() == (urlFile == null)) {
            throw new ParameterException(spec.commandLine(), "expected NAME, TYPE and either URL or --url-file");
        }
        ChannelRequest channel = new ChannelRequest(
                type,
                urlFile == null ? url : firstLine(urlFile),
                firstLine(tokenFile),
                username,
                firstLine(passwordFile),
                from,
                to,
                caCertificate == null ? "" : SecretInput.read(caCertificate),
                delay == null ? null : delay.toSeconds(),
                backups);
        String change = JsonEnums.name(daemon.api()
                .call(NotificationRoutes.PUT.at(name).withBody(channel))
                .change());
        terminal.out().println("Channel " + name + " " + change + ". Check it with \"skep notify test " + name + "\".");
        return CommandLine.ExitCode.OK;
    }

    private String firstLine(@Nullable Path file) throws IOException {
        return file == null ? "" : Objects.requireNonNull(SecretInput.firstLine(file, "", terminal));
    }
}
