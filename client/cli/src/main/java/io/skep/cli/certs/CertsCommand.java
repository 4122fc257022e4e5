package io.skep.cli.certs;

import io.skep.certs.CredentialException;
import io.skep.certs.api.CertificateDirectory;
import io.skep.certs.api.CertificateOptions;
import io.skep.certs.api.HostAddress;
import io.skep.certs.api.HostsFile;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.JsonFields;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep certs}: manages the certificates for mutual TLS on the Docker API. */
@Command(
        name = "certs",
        description = "Manage TLS certificates for the Docker API (port 2376).",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep certs init --passphrase",
        mixinStandardHelpOptions = true)
public final class CertsCommand implements Runnable {

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private CertsCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new CertsCommand())
                .addSubcommand(new Init(terminal))
                .addSubcommand(new Server(terminal))
                .addSubcommand(new Client(terminal))
                .addSubcommand(new Fleet(terminal))
                .addSubcommand(new Show(terminal))
                .addSubcommand(new Renew(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    /** Options for issuing certificates. */
    private static final class IssueOptions {
        private static final int MAXIMUM_DAYS = 36_500;

        @Option(names = "--rsa", description = "Use RSA 3072 keys instead of ECDSA P-256")
        private boolean rsa;

        @Option(
                names = "--days",
                paramLabel = "DAYS",
                defaultValue = "730",
                description = "Validity period in days (default: ${DEFAULT-VALUE})")
        private int days;

        @Option(
                names = "--port",
                paramLabel = "PORT",
                defaultValue = "2376",
                description = "Docker API port (default: ${DEFAULT-VALUE})")
        private int port;

        @Option(
                names = "--install-dir",
                paramLabel = "DIR",
                defaultValue = "/etc/skep/certs",
                description = "Certificate directory on the target host, used in the generated daemon.json"
                        + " (default: ${DEFAULT-VALUE})")
        private String installDirectory = "";

        @Option(names = "--replace", description = "Overwrite existing certificates")
        private boolean replace;

        CertificateOptions options() throws CredentialException {
            if (port < 1 || port > 65_535) {
                throw new CredentialException("invalid --port " + port + ": expected 1 to 65535");
            }
            return new CertificateOptions(rsa, validity(days), port, installDirectory, replace);
        }

        static Duration validity(int days) throws CredentialException {
            if (days < 1 || days > MAXIMUM_DAYS) {
                throw new CredentialException("invalid --days " + days + ": expected 1 to " + MAXIMUM_DAYS);
            }
            return Duration.ofDays(days);
        }
    }

    /** Creates the CA. */
    @Command(
            name = "init",
            description = "Create the certificate authority (CA).",
            footer = "skep certs init --passphrase",
            mixinStandardHelpOptions = true)
    private static final class Init implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private CaOptions place = new CaOptions();

        @Option(names = "--passphrase", description = "Prompt for a passphrase and encrypt the CA key with it")
        private boolean askPassphrase;

        @Option(names = "--rsa", description = "Use an RSA 3072 key instead of ECDSA P-256")
        private boolean rsa;

        @Option(
                names = "--days",
                paramLabel = "DAYS",
                defaultValue = "3650",
                description = "Validity period in days (default: ${DEFAULT-VALUE})")
        private int days;

        private Init(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws CredentialException, IOException {
            char @Nullable [] passphrase = place.configuredPassphrase(terminal);
            if (passphrase == null && askPassphrase) {
                passphrase = askTwice();
            }
            Path directory = place.newDirectory();
            CertificateDirectory.create(
                    directory,
                    rsa,
                    IssueOptions.validity(days),
                    passphrase,
                    terminal.clock().instant());
            terminal.out().println("Created the CA in " + directory + ":");
            terminal.out().println("  ca.pem      CA certificate (public)");
            terminal.out()
                    .println("  ca-key.pem  CA key: keep it secret, it grants full control of every host; "
                            + (passphrase == null
                                    ? "not encrypted (see --passphrase)"
                                    : "encrypted with your passphrase"));
            terminal.out()
                    .println(
                            "Next: skep certs server NAME --address ADDRESS, or for many hosts: skep certs fleet FILE");
            return CommandLine.ExitCode.OK;
        }

        private char[] askTwice() throws CredentialException {
            char[] first =
                    CaOptions.requireNonEmpty(terminal.secrets().prompt("Passphrase for the CA key"), "the prompt");
            if (!Arrays.equals(first, terminal.secrets().prompt("Repeat the passphrase"))) {
                throw new CredentialException("the passphrases do not match; nothing was created");
            }
            return first;
        }
    }

    /** Issues a server certificate. */
    @Command(
            name = "server",
            description = "Issue a server certificate for one host.",
            footer = "skep certs server oak --address 192.168.1.11",
            mixinStandardHelpOptions = true)
    private static final class Server implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private CaOptions place = new CaOptions();

        @Mixin
        private IssueOptions making = new IssueOptions();

        @Parameters(paramLabel = "NAME", description = "Host name, such as pi-1")
        private String name = "";

        @Option(
                names = "--address",
                paramLabel = "ADDRESS",
                required = true,
                split = ",",
                description = "DNS name or IP address that clients connect to (repeatable)")
        private List<String> addresses = new ArrayList<>();

        private Server(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws CredentialException, IOException {
            List<HostAddress> parsed = new ArrayList<>();
            for (String address : addresses) {
                parsed.add(HostAddress.parse(address));
            }
            Path made = place.open(terminal)
                    .addServer(name, parsed, making.options(), terminal.clock().instant());
            terminal.out().println("Created " + made + ": copy it to " + name + " as " + making.installDirectory);
            return CommandLine.ExitCode.OK;
        }
    }

    /** Issues a client certificate. */
    @Command(
            name = "client",
            description = "Issue a client certificate for a user or an application.",
            footer = "skep certs client anna --group support",
            mixinStandardHelpOptions = true)
    private static final class Client implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private CaOptions place = new CaOptions();

        @Mixin
        private IssueOptions making = new IssueOptions();

        @Parameters(paramLabel = "NAME", description = "User or application name, such as alice")
        private String name = "";

        @Option(
                names = "--host",
                paramLabel = "HOST",
                split = ",",
                description = "Host to connect to: the name of a server certificate in --dir, or an address"
                        + " (repeatable; default: all hosts in --dir, or a manager of the cluster)")
        private List<String> hosts = new ArrayList<>();

        @Option(
                names = "--group",
                paramLabel = "GROUP",
                split = ",",
                description = "Group of the user, for access control (repeatable)")
        private List<String> groups = new ArrayList<>();

        private Client(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws CredentialException, IOException {
            CaLocation location = place.locate(terminal);
            Path made = place.open(terminal, location)
                    .addClient(
                            name,
                            groups,
                            hosts.isEmpty() ? location.defaultHosts(terminal) : hosts,
                            making.options(),
                            terminal.clock().instant());
            terminal.out().println("Created " + made + "; to use it, run one of:");
            terminal.out().println("  bash, zsh:   source " + made.resolve("env.sh"));
            terminal.out().println("  PowerShell:  . " + made.resolve("env.ps1"));
            try (var contexts = Files.newDirectoryStream(made, "*.dockercontext")) {
                for (Path context : contexts) {
                    String engine = context.getFileName().toString().replace(".dockercontext", "");
                    terminal.out().println("  any shell:   docker context import " + engine + " " + context);
                }
            }
            return CommandLine.ExitCode.OK;
        }
    }

    /** Issues the certificates for a list of hosts. */
    @Command(
            name = "fleet",
            description = {
                "Issue server and client certificates for a list of hosts, one directory per host.",
                "HOSTS_FILE has one line per host: NAME ADDRESS [ADDRESS...]; # starts a comment."
            },
            footer = "skep certs fleet hosts.txt",
            mixinStandardHelpOptions = true)
    private static final class Fleet implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private CaOptions place = new CaOptions();

        @Mixin
        private IssueOptions making = new IssueOptions();

        @Parameters(paramLabel = "HOSTS_FILE", description = "File with the list of hosts")
        private Path hostsFile = Path.of("");

        private Fleet(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws CredentialException, IOException {
            List<HostsFile.HostEntry> machines = HostsFile.read(hostsFile);
            List<Path> made = place.open(terminal)
                    .addFleet(machines, making.options(), terminal.clock().instant());
            for (Path machine : made) {
                terminal.out()
                        .println("Created " + machine + ": copy it to " + machine.getFileName() + " as "
                                + making.installDirectory + ", except for the client directory, which is for you");
            }
            int unchanged = machines.size() - made.size();
            if (unchanged > 0) {
                terminal.out().println(unchanged + " of " + machines.size() + " hosts already had certificates");
            }
            return CommandLine.ExitCode.OK;
        }
    }

    /** Lists certificates. */
    @Command(
            name = "show",
            description = "List certificates and their expiry dates.",
            footer = "skep certs show",
            mixinStandardHelpOptions = true)
    private static final class Show implements Callable<Integer> {
        private static final String ROW = "%-24s %-9s %-10s %9s  %s";

        private final CommandContext terminal;

        @Mixin
        private FormatOption format = new FormatOption();

        @Mixin
        private CaOptions place = new CaOptions();

        private Show(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws CredentialException, IOException {
            Instant now = terminal.clock().instant();
            List<CertificateDirectory.Entry> entries = place.open(terminal).list();
            if (format.isJson()) {
                terminal.printJson(
                        entries.stream().map(entry -> json(entry, now)).toList());
                return CommandLine.ExitCode.OK;
            }

            terminal.out().println(ROW.formatted("NAME", "KIND", "EXPIRES", "DAYS LEFT", "ADDRESSES"));
            for (CertificateDirectory.Entry entry : entries) {
                long days = Duration.between(now, entry.notAfter()).toDays();
                terminal.out()
                        .println(ROW.formatted(
                                        entry.name(),
                                        entry.kind().name().toLowerCase(Locale.ROOT),
                                        day(entry.notAfter()),
                                        entry.notAfter().isBefore(now) ? "expired" : Long.toString(days),
                                        String.join(", ", entry.addresses()))
                                .stripTrailing());
            }
            return CommandLine.ExitCode.OK;
        }
    }

    /** Renews certificates. */
    @Command(
            name = "renew",
            description = {
                "Renew the named certificates, or all that expire soon. Names and addresses are kept.",
                "The CA is renewed only when named: skep certs renew ca"
            },
            footer = "skep certs renew --within 60",
            mixinStandardHelpOptions = true)
    private static final class Renew implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private CaOptions place = new CaOptions();

        @Parameters(paramLabel = "NAME", arity = "0..*", description = "Host or client names")
        private List<String> names = new ArrayList<>();

        @Option(
                names = "--within",
                paramLabel = "DAYS",
                defaultValue = "30",
                description = "Without NAME, renew certificates that expire within this many days"
                        + " (default: ${DEFAULT-VALUE})")
        private int withinDays;

        @Option(names = "--new-keys", description = "Also generate new private keys")
        private boolean newKeys;

        @Option(
                names = "--days",
                paramLabel = "DAYS",
                description = "Validity period in days from now (default: 730, or 3650 for the CA)")
        private @Nullable Integer days;

        private Renew(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws CredentialException, IOException {
            if (withinDays < 0) {
                throw new CredentialException("invalid --within " + withinDays + ": expected 0 or more");
            }
            List<CertificateDirectory.Entry> renewed = place.open(terminal)
                    .renew(
                            names,
                            Duration.ofDays(withinDays),
                            newKeys,
                            days == null ? null : IssueOptions.validity(days),
                            terminal.clock().instant());
            for (CertificateDirectory.Entry entry : renewed) {
                terminal.out().println("Renewed " + entry.file() + " until " + day(entry.notAfter()) + advice(entry));
            }
            if (renewed.isEmpty()) {
                terminal.out().println("No certificate expires within " + withinDays + " days");
            }
            return CommandLine.ExitCode.OK;
        }

        private String advice(CertificateDirectory.Entry entry) {
            return switch (entry.kind()) {
                case AUTHORITY -> ": copy the new ca.pem to every host and client";
                case SERVER ->
                    newKeys ? ": copy it and server-key.pem to " + entry.name() : ": copy it to " + entry.name();
                case CLIENT -> newKeys ? ": give it and key.pem to the user" : ": give it to the user";
            };
        }
    }

    private static String day(Instant instant) {
        return LocalDate.ofInstant(instant, ZoneOffset.UTC).toString();
    }

    private static Map<String, Object> json(CertificateDirectory.Entry entry, Instant now) {
        return JsonFields.object(
                Map.entry("Name", entry.name()),
                Map.entry("Kind", entry.kind().name().toLowerCase(Locale.ROOT)),
                Map.entry("File", entry.file().toString()),
                Map.entry("ExpiresAt", entry.notAfter().toString()),
                Map.entry("Expired", entry.notAfter().isBefore(now)),
                Map.entry("Addresses", entry.addresses()));
    }
}
