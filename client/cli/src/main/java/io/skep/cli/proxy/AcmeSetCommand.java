package io.skep.cli.proxy;

import io.skep.apitypes.proxy.AcmeOptions;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.text.TextDecoder;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep proxy acme set}: enables ACME, or replaces its settings. */
@Command(
        name = "set",
        description = {
            "Order certificates from Let's Encrypt or another ACME CA.",
            "This accepts the CA's terms of service, and replaces all earlier ACME settings."
        },
        footer = "skep proxy acme set --email admin@example.org",
        mixinStandardHelpOptions = true)
final class AcmeSetCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(names = "--email", paramLabel = "ADDRESS", description = "Contact address for the CA")
    private String email = "";

    @Option(names = "--directory", paramLabel = "URL", description = "ACME directory (default: Let's Encrypt)")
    private String directory = "";

    @Option(
            names = "--dns-provider",
            paramLabel = "NAME",
            description = "Provider for DNS-01 challenges: cloudflare, rfc2136 or command")
    private String dnsProvider = "";

    @Option(names = "--dns-secret", paramLabel = "SECRET", description = "Secret with the provider's credentials")
    private String dnsSecret = "";

    @Option(names = "--dns-server", paramLabel = "HOST[:PORT]", description = "Server that accepts RFC 2136 updates")
    private String dnsServer = "";

    @Option(
            names = "--dns-command",
            paramLabel = "PATH",
            description = "Executable on each manager that edits TXT records")
    private String dnsCommand = "";

    @Option(
            names = "--dns-resolver",
            paramLabel = "HOST[:PORT]",
            description = "Resolver that finds the zone's public DNS servers (default: the leader's)")
    private String dnsResolver = "";

    @Option(
            names = "--wildcard",
            paramLabel = "*.DOMAIN",
            description = "Order one certificate for all names directly under a domain (repeatable)")
    private List<String> wildcards = new ArrayList<>();

    @Option(
            names = "--ca-certificate",
            paramLabel = "FILE",
            description = "Root to trust for the connection to a private ACME directory")
    private @Nullable Path caCertificate;

    AcmeSetCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        AcmeOptions settings = new AcmeOptions(
                email,
                directory,
                caCertificate == null ? "" : TextDecoder.read(caCertificate),
                dnsProvider,
                dnsSecret,
                dnsServer,
                dnsCommand,
                dnsResolver,
                wildcards);
        daemon.api().call(HttpsProxyRoutes.SET_ACME.at().withBody(settings));
        daemon.awaitApplied("proxy");
        terminal.out().println("ACME is on. Follow the orders with \"skep proxy status\".");
        return CommandLine.ExitCode.OK;
    }
}
