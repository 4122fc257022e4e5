package io.skep.cli.stack;

import io.skep.apitypes.PutResult;
import io.skep.apitypes.follow.FollowRequest;
import io.skep.apitypes.follow.FollowRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.SecretInput;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.image.ReferenceGrammar;
import io.skep.common.image.UpdatedImages;
import io.skep.compose.deploy.DockerLogins;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep stack follow}: makes the cluster deploy a stack from a git repository. */
@Command(
        name = "follow",
        description = {
            "Deploy a stack from a git repository, now and after each push.",
            "Deployments run with your permissions. Running it again replaces all settings and credentials."
        },
        footer = {"skep stack follow shop https://git.example.org/home/shop.git --token-file token"},
        mixinStandardHelpOptions = true)
final class StackFollowCommand implements Callable<Integer> {

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "NAME", description = "Name of the stack")
    private String name = "";

    @Parameters(
            index = "1",
            paramLabel = "URL",
            description =
                    "Repository: http[s]://HOST/PATH, ssh://USER@HOST/PATH, USER@HOST:PATH, or file:///PATH on the managers")
    private String url = "";

    @Option(
            names = "--branch",
            paramLabel = "BRANCH",
            description = "Branch or tag to follow (default: the repository's default branch)")
    private String branch = "";

    @Option(
            names = "--path",
            paramLabel = "PATH",
            description = "Directory or Compose file in the repository (default: its root)")
    private String path = "";

    @Option(
            names = "--compose-file",
            paramLabel = "FILE",
            split = ",",
            description = "Compose file, relative to --path; later ones override earlier ones"
                    + " (default: COMPOSE_FILE, or compose.yaml or docker-compose.yml, with its override file)")
    private List<String> composeFiles = new ArrayList<>();

    @Option(
            names = "--interval",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Time between polls (default: 1m, longer with more than three repositories)")
    private @Nullable Duration interval;

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Longest time for a new version to become healthy (default: as for deploy)")
    private @Nullable Duration timeout;

    @Option(names = "--no-safe", description = "Use rolling updates, which neither copy nor restore the stack's data")
    private boolean noSafe;

    @Option(names = "--username", paramLabel = "USER", description = "User of the token, if the server needs one")
    private String username = "";

    @Option(
            names = "--token-file",
            paramLabel = "FILE",
            description = "File with an access token or password for HTTPS")
    private @Nullable Path token;

    @Option(names = "--allow-http-token", description = "Send the token to an http:// URL too, unencrypted")
    private boolean allowHttpToken;

    @Option(
            names = "--ca-cert",
            paramLabel = "FILE",
            description = "CA certificate of the HTTPS server (default: the managers' CA store)")
    private @Nullable Path caCertificate;

    @Option(names = "--ssh-key", paramLabel = "FILE", description = "Private deploy key, without a passphrase")
    private @Nullable Path sshKey;

    @Option(
            names = "--ssh-known-hosts",
            paramLabel = "FILE",
            description = "Host key of the ssh server, as ssh-keyscan prints it")
    private @Nullable Path knownHosts;

    @Option(names = "--env-file", paramLabel = "FILE", description = "File of variables for the Compose file")
    private @Nullable Path envFile;

    @Option(
            names = "--registry-login",
            paramLabel = "REGISTRY",
            description = "Registry whose credentials from skep registry login the cluster stores, such as ghcr.io")
    private List<String> registries = new ArrayList<>();

    @Option(
            names = {"-d", "--detach"},
            description = "Exit without waiting for the first deployment")
    private boolean detach;

    StackFollowCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        FollowRequest settings = settings();
        FollowedStackClient stack = new FollowedStackClient(daemon.api(), name);
        long known = stack.lastFinished();
        if (stack.api().call(FollowRoutes.FOLLOW.at(name).withBody(settings)).change() == PutResult.Change.UNCHANGED) {
            stack.sync(false);
        }
        terminal.out().println("Stack " + name + " follows " + url);
        if (!detach) {
            stack.await(terminal, known);
        }
        return 0;
    }

    private FollowRequest settings() throws IOException {
        return new FollowRequest(
                url,
                branch,
                path,
                composeFiles,
                seconds(interval),
                seconds(timeout),
                noSafe,
                allowHttpToken,
                username,
                read(token),
                read(caCertificate),
                read(sshKey),
                read(knownHosts),
                envFile == null ? "" : SecretInput.read(envFile),
                logins());
    }

    /** Zero selects the default, so no given value is rounded to it. */
    private static int seconds(@Nullable Duration duration) {
        return duration == null ? 0 : Math.clamp(duration.toSeconds(), 1, Integer.MAX_VALUE);
    }

    private static String read(@Nullable Path file) throws IOException {
        String text = file == null ? "" : SecretInput.read(file);
        if (file != null && text.isBlank()) {
            throw new IOException(file + " is empty");
        }
        return text;
    }

    private Map<String, String> logins() throws IOException {
        DockerLogins stored = new DockerLogins(terminal.environment());
        Map<String, String> logins = new TreeMap<>();
        for (String registry : registries) {
            String image = registry + "/image";
            if (!ReferenceGrammar.split(image).domain().orElse("").equals(registry)) {
                throw new IOException(
                        "invalid registry \"" + registry + "\": expected HOST[:PORT], such as ghcr.io or docker.io");
            }
            String header = stored.headerFor(image);
            if (header.isEmpty()) {
                throw new IOException("found no login for " + registry + "; run skep registry login " + registry
                        + " --username NAME");
            }
            logins.put(UpdatedImages.registry(image), header);
        }
        return logins;
    }
}
