package io.skep.cli.user;

import io.skep.apitypes.access.AccessRoutes;
import io.skep.apitypes.access.AccessSettings;
import io.skep.apitypes.access.RoleGrant;
import io.skep.apitypes.address.AddressRoutes;
import io.skep.apitypes.user.NewUser;
import io.skep.apitypes.user.UserRoutes;
import io.skep.certs.CredentialException;
import io.skep.certs.api.CertificateDirectory;
import io.skep.certs.api.CertificateOptions;
import io.skep.certs.api.ClientIdentity;
import io.skep.certs.api.ContextFile;
import io.skep.certs.api.HostAddress;
import io.skep.cli.certs.CaOptions;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.network.UserNames;
import io.skep.common.text.ShellWords;
import io.skep.provision.apply.ClusterCertificates;
import io.skep.provision.apply.OwnerAccess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep user add}: grants a role, and writes the file that its user imports. */
@Command(
        name = "add",
        description = {
            "Write a file with which a user connects skep and docker.",
            "Enables access control. Earlier files stay valid, and get the same role."
        },
        footer = {"skep user add anna --name laptop", "skep user add ben --role operator --stack shop"},
        mixinStandardHelpOptions = true)
final class UserAddCommand implements Callable<Integer> {
    private static final int PORT_MAX = 65_535;

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private CaOptions authority = new CaOptions();

    @Parameters(paramLabel = "USER", description = "Name of the user")
    private String user = "";

    @Mixin
    private CredentialOptions credential = new CredentialOptions();

    @Option(
            names = "--address",
            paramLabel = "ADDRESS",
            description =
                    "Address at which the user reaches a manager (default: the floating address, or this manager's)")
    private @Nullable String address;

    @Option(names = "--port", paramLabel = "PORT", description = "Port of the API (default: 2376)")
    private int port = CertificateOptions.defaults().port();

    @Option(
            names = {"-o", "--output"},
            paramLabel = "FILE",
            description = "File to write (default: USER.dockercontext)")
    private @Nullable Path output;

    UserAddCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    static void checkUserName(String user) throws IOException {
        if (!UserNames.isValid(user)) {
            throw new IOException("invalid user name \"" + user + "\": expected " + UserNames.EXPECTED);
        }
        if (user.equals(ClusterCertificates.OWNER)) {
            throw new IOException("invalid user name \"" + user + "\": reserved for the cluster's owner");
        }
    }

    @Override
    public Integer call() throws IOException, CredentialException {
        checkUserName(user);
        if (port < 1 || port > PORT_MAX) {
            throw new IOException("invalid --port " + port + ": expected 1 to " + PORT_MAX);
        }
        Path file = Objects.requireNonNullElse(output, Path.of(user + ".dockercontext"));
        if (Files.exists(file)) {
            throw new IOException(file + " already exists; remove it, or choose another file with --output");
        }
        AccessSettings access = daemon.api().call(AccessRoutes.LIST.at());
        UserDirectory users = UserDirectory.read(daemon);
        RoleChoice choice = credential.choose(users, user, true);
        RoleGrant role = choice.first();
        CertificateDirectory directory = authority.openFor(terminal, daemon.clusterName());
        List<CertificateDirectory.Entry> certificates = directory.list();
        String cluster = daemon.clusterName().isEmpty() ? "skep" : daemon.clusterName();
        String host = HostAddress.parse(address == null ? defaultAddress(certificates) : address)
                .text();
        String endpoint = "tcp://" + (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
        ContextFile context =
                directory.issueContext(user, cluster, endpoint, terminal.clock().instant());
        context.write(file.toAbsolutePath());
        try {
            if (!access.enabled() && daemon.isOfAppliedCluster()) {
                var _ = OwnerAccess.grant(daemon.api());
            }
            daemon.api()
                    .call(UserRoutes.ADD
                            .at()
                            .withBody(new NewUser(
                                    user,
                                    role.role(),
                                    role.stacks(),
                                    role.allowed(),
                                    context.identity().fingerprint(),
                                    credential.name(),
                                    keepsRules(choice))));
        } catch (IOException e) {
            // Without access control, the file would make its holder an administrator.
            Files.delete(file);
            throw e;
        }
        daemon.awaitApplied("access");
        if (!access.enabled()) {
            reportEnabled(certificates);
        }
        if (!isCertified(certificates, host)) {
            terminal.err()
                    .println("WARNING: no server certificate of this CA names " + host + "; see \"skep certs show\"");
        }
        String name = ShellWords.quote(file.getFileName().toString());
        terminal.out()
                .println("Wrote " + file + ", which connects " + user + " as " + role.role() + " to " + endpoint + ".");
        terminal.out().println("It contains a private key: send it privately, then delete it. To use it:");
        terminal.out().println("  skep user import " + name);
        if (role.role().equals(RoleChoice.GUEST)) {
            UserDirectory.warn(
                    terminal, "a guest's file has no access; change that with \"skep user role " + user + " ROLE\"");
        }
        users.reportCreated(terminal, daemon, user, choice);
        return CommandLine.ExitCode.OK;
    }

    /** Returns whether the file inherits something other than one plain rule. */
    private boolean keepsRules(RoleChoice choice) {
        return !credential.namesRole()
                && (!RoleChoice.isSimple(choice.roles())
                        || choice.first().role().equals(RoleChoice.GUEST));
    }

    private String defaultAddress(List<CertificateDirectory.Entry> certificates) throws IOException {
        String floating = daemon.api().call(AddressRoutes.STATUS.at()).address().split("/", 2)[0];
        if (isCertified(certificates, floating)) {
            return floating;
        }
        if (!floating.isEmpty()) {
            terminal.err()
                    .println(
                            "WARNING: the file uses one manager, because the managers' certificates lack the floating address "
                                    + floating
                                    + "; set floating-address in cluster.yaml, and run \"skep cluster apply\"");
        }
        return daemon.api().get("/info").text("Swarm", "NodeAddr");
    }

    private static boolean isCertified(List<CertificateDirectory.Entry> certificates, String host) {
        return certificates.stream().anyMatch(entry -> entry.addresses().contains(host));
    }

    private void reportEnabled(List<CertificateDirectory.Entry> certificates) throws IOException {
        terminal.out().println("Enabled access control.");
        List<String> subjects = daemon.api().call(AccessRoutes.LIST.at()).rules().stream()
                .map(RoleGrant::subject)
                .toList();
        List<String> denied = certificates.stream()
                .filter(entry -> entry.kind() == CertificateDirectory.Kind.CLIENT)
                .map(entry -> ClientIdentity.of(entry.certificate()))
                .filter(client -> !subjects.contains(client.name())
                        && client.groups().stream().noneMatch(group -> subjects.contains("group:" + group)))
                .map(ClientIdentity::name)
                .toList();
        if (!denied.isEmpty()) {
            terminal.err()
                    .println("WARNING: these certificates now have no access: " + String.join(", ", denied)
                            + "; give them a role with \"skep access grant NAME ROLE\"");
        }
    }
}
