package io.skep.cli;

import io.skep.certs.CredentialException;
import io.skep.certs.tls.TlsMaterial;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Map;

/**
 * The training run for the client's AOT cache. It runs the most frequent commands against a {@link TrainingServer}, so
 * it needs neither a daemon nor root. Every start loads all classes in the cache, so rare commands do not run.
 */
final class ClientTraining {
    private static final String COMPOSE_FILE = """
            name: shop
            services:
              app:
                image: nginx:${VERSION:-1}
                ports: ["80:80"]
                environment: {MODE: production}
                volumes: ["data:/data"]
            volumes:
              data:
            """;

    private ClientTraining() {}

    /** Runs the training. The argument is an empty working directory. */
    public static void main(String[] arguments)
            throws IOException, CredentialException, GeneralSecurityException, InterruptedException {
        ClientStartup.configure("status");
        train(Path.of(arguments[0]));
        // The help loads the classes of all subcommands. The entry point and the exit load classes too.
        Main.main(new String[] {"--help"});
    }

    static void train(Path directory) throws IOException, CredentialException, GeneralSecurityException {
        Path certificates = directory.resolve("certs");
        Map<String, String> plain = Map.of("DOCKER_CONFIG", directory.toString());
        Map<String, String> tls =
                Map.of("DOCKER_CONFIG", certificates.resolve("clients/owner").toString(), "DOCKER_TLS_VERIFY", "1");
        run(plain, "certs", "init", "--dir=" + certificates);
        run(plain, "certs", "server", "--dir=" + certificates, "--address=127.0.0.1", "oak");
        run(plain, "certs", "client", "--dir=" + certificates, "owner");
        Path machine = certificates.resolve("machines/oak");
        TlsMaterial material = TlsMaterial.load(
                machine.resolve("ca.pem"), machine.resolve("server-cert.pem"), machine.resolve("server-key.pem"));
        Path compose = Files.writeString(directory.resolve("compose.yaml"), COMPOSE_FILE);
        DaemonClient.preloadTls(tls, List.of());
        try (TrainingServer local = TrainingServer.onSocket(directory.resolve("s"));
                TrainingServer remote = TrainingServer.withTls(material)) {
            run(plain, "--host", local.host(), "status");
            run(tls, "--host", remote.host(), "status", "--format=json");
            run(tls, "--host", remote.host(), "logs", "--project-directory=" + directory, "--tail", "1", "web");
            run(tls, "--host", remote.host(), "exec", "-p", "shop", "-T", "--interactive=false", "web", "true");
            run(plain, "--host", local.host(), "stack", "ls");
            run(plain, "stack", "config", "-c", compose.toString(), "shop");
            run(plain, "--host", local.host(), "compose", "-f", compose.toString(), "up", "--wait", "--wait-timeout=5");
        }
    }

    private static void run(Map<String, String> environment, String... arguments) throws IOException {
        StringWriter output = new StringWriter();
        PrintWriter writer = new PrintWriter(output);
        CommandContext system = CommandContext.system();
        if (Main.run(new CommandContext(writer, writer, environment, system.clock(), system.secrets()), arguments)
                != 0) {
            throw new IOException("skep " + String.join(" ", arguments) + " failed: " + output);
        }
    }
}
