package io.skep.cli.access;

import io.skep.apitypes.access.AccessChange;
import io.skep.apitypes.access.AccessCheckRequest;
import io.skep.apitypes.access.AccessDecision;
import io.skep.apitypes.access.AccessRoutes;
import io.skep.apitypes.access.AccessSettings;
import io.skep.apitypes.access.AuditEntries;
import io.skep.apitypes.access.CertificateRevocation;
import io.skep.apitypes.access.RoleGrant;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.certs.CredentialException;
import io.skep.certs.api.CertificateDirectory;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.JsonOnlyOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import io.skep.dashboard.UserErrorText;
import io.skep.provision.apply.ClusterCertificates;
import io.skep.provision.apply.OwnerAccess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep access}: manages role-based access control for the API. */
@Command(
        name = "access",
        description = {
            "Manage role-based access control for the API.",
            "A user is the common name of a client certificate. Until you run \"skep access enable\", every certificate"
                    + " has the admin role.",
            DaemonClient.AWAITS_NODES
        },
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep access ls",
        mixinStandardHelpOptions = true)
public final class AccessCommand implements Runnable {

    private static final String ROW = "%-20s %-9s %-40s %s";

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private AccessCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new AccessCommand())
                .addSubcommand(new Enable(terminal))
                .addSubcommand(new Disable(terminal))
                .addSubcommand(new Grant(terminal))
                .addSubcommand(new Revoke(terminal))
                .addSubcommand(new ListRules(terminal))
                .addSubcommand(new Check(terminal))
                .addSubcommand(new Log(terminal))
                .addSubcommand(new Socket(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    @Command(
            name = "enable",
            description = "Enable access control. Fails if it would lock you out.",
            footer = "skep access enable",
            mixinStandardHelpOptions = true)
    private static final class Enable implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        private Enable(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            if (daemon.isOfAppliedCluster() && OwnerAccess.grant(daemon.api())) {
                terminal.out()
                        .println("Granted the admin role to " + ClusterCertificates.OWNER
                                + ", the user of the cluster's docker contexts.");
            }
            daemon.api().call(AccessRoutes.CHANGE.at().withBody(AccessChange.enabling(true)));
            daemon.awaitApplied("access");
            terminal.out()
                    .println("Access control is enabled. Users without a rule have no access; see \"skep access ls\".");
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "disable",
            description = "Disable access control: every certificate has the admin role again. Rules are kept.",
            footer = "skep access disable",
            mixinStandardHelpOptions = true)
    private static final class Disable implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        private Disable(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            daemon.api().call(AccessRoutes.CHANGE.at().withBody(AccessChange.enabling(false)));
            daemon.awaitApplied("access");
            terminal.out()
                    .println("Access control is disabled. Every certificate that is not revoked has the admin role.");
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "grant",
            description = {
                "Grant a role to a user or group.",
                "The role applies to objects that match any --stack, --label or --node, or to the whole cluster if none"
                        + " is given."
            },
            footer = {"skep access grant anna operator --stack shop", "skep access grant group:support viewer"},
            mixinStandardHelpOptions = true)
    private static final class Grant implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        @Parameters(
                index = "0",
                paramLabel = "SUBJECT",
                description = "User (common name of the certificate), or group:NAME")
        private String subject = "";

        @Parameters(index = "1", paramLabel = "ROLE", description = "Role: viewer, operator or admin")
        private String role = "";

        @Option(
                names = "--stack",
                paramLabel = "STACK",
                description = "Limit the role to a stack; * is a wildcard (repeatable)")
        private List<String> stacks = new ArrayList<>();

        @Option(
                names = "--label",
                paramLabel = "LABEL",
                description = "Limit the role to objects with a label, KEY or KEY=VALUE (repeatable)")
        private List<String> labels = new ArrayList<>();

        @Option(
                names = "--node",
                paramLabel = "NODE",
                description = "Limit the role to a node and its tasks; * is a wildcard (repeatable)")
        private List<String> nodes = new ArrayList<>();

        @Option(
                names = "--allow",
                paramLabel = "PERMISSION",
                description = "Additional permission (repeatable): environment, privileged, or KIND:NAME, where KIND"
                        + " is capability, config, device, gpus, group-add, host-device, image, ipc, log-driver, mount,"
                        + " name, network, pid, port, secret, security-opt, share, shm-size, sysctl, ulimit, volume or"
                        + " volume-driver")
        private List<String> allowed = new ArrayList<>();

        private Grant(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            RoleGrant rule = new RoleGrant(subject, role, stacks, labels, nodes, allowed);
            daemon.api().call(AccessRoutes.CHANGE.at().withBody(AccessChange.granting(rule)));
            daemon.awaitApplied("access");
            terminal.out().println("Granted" + (isEnabled() ? "." : ". It takes effect after: skep access enable"));
            return CommandLine.ExitCode.OK;
        }

        private boolean isEnabled() throws IOException {
            return daemon.api().call(AccessRoutes.LIST.at()).enabled();
        }
    }

    @Command(
            name = "socket",
            description = {
                "Create a restricted API socket on every node, for example for a reverse proxy or a log viewer.",
                "Remove it with \"skep access revoke socket:NAME\"."
            },
            footer = "skep access socket traefik",
            mixinStandardHelpOptions = true)
    private static final class Socket implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        @Parameters(index = "0", paramLabel = "NAME", description = "Socket name, such as traefik")
        private String name = "";

        @Option(
                names = "--role",
                paramLabel = "ROLE",
                defaultValue = "viewer",
                description = "Role: viewer or operator (default: ${DEFAULT-VALUE})")
        private String role = "";

        @Option(
                names = "--stack",
                paramLabel = "STACK",
                description = "Limit the role to a stack; * is a wildcard (repeatable)")
        private List<String> stacks = new ArrayList<>();

        private Socket(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            RoleGrant rule = RoleGrant.forStacks("socket:" + name, role, stacks);
            daemon.api().call(AccessRoutes.CHANGE.at().withBody(AccessChange.granting(rule)));
            daemon.awaitApplied("access");
            String root = JsonFields.text(daemon.api().get("/info"), "DockerRootDir");
            terminal.out()
                    .println("Socket created. To mount it as /var/run/docker.sock in a service on a manager, use:");
            terminal.out()
                    .println("  --constraint node.role==manager --mount type=bind,source=" + root + "/sockets/" + name
                            + ",target=/var/run");
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "revoke",
            description = {
                "Remove all rules of a user or group, or permanently revoke a certificate.",
                "Open connections that lose permissions are closed."
            },
            footer = {"skep access revoke anna", "skep access revoke --certificate skep-certs/clients/anna/cert.pem"},
            mixinStandardHelpOptions = true)
    private static final class Revoke implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        @Parameters(
                arity = "0..1",
                paramLabel = "SUBJECT",
                description = "User (common name of the certificate), or group:NAME, as it was granted")
        private @Nullable String subject;

        @Option(
                names = "--certificate",
                paramLabel = "FILE",
                description = "Certificate to revoke, such as skep-certs/clients/anna/cert.pem")
        private @Nullable Path certificate;

        private Revoke(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException, CredentialException {
            if ((subject == null) == (certificate == null)) {
                throw new IOException("specify either SUBJECT or --certificate FILE");
            }
            if (certificate != null) {
                var identity = CertificateDirectory.identity(certificate);
                daemon.api()
                        .call(AccessRoutes.CHANGE
                                .at()
                                .withBody(AccessChange.revoking(
                                        new CertificateRevocation(identity.fingerprint(), identity.name()))));
            } else if (subject != null) {
                daemon.api().call(AccessRoutes.CHANGE.at().withBody(AccessChange.revoking(subject)));
            }
            daemon.awaitApplied("access");
            terminal.out().println("Revoked.");
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "ls",
            description = "List access rules.",
            footer = "skep access ls",
            mixinStandardHelpOptions = true)
    private static final class ListRules implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private FormatOption format = new FormatOption();

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        private ListRules(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            JsonView json = daemon.api().json(AccessRoutes.LIST.at());
            AccessSettings access = AccessRoutes.LIST.response().read(json);
            if (format.isJson()) {
                terminal.printJson(json);
                return CommandLine.ExitCode.OK;
            }

            terminal.out()
                    .println(
                            access.enabled()
                                    ? "Access control is enabled."
                                    : "Access control is disabled: every certificate has the admin role.");
            terminal.out().println(ROW.formatted("SUBJECT", "ROLE", "SCOPE", "PERMISSIONS"));
            for (RoleGrant rule : access.rules()) {
                terminal.out().println(row(rule));
            }
            for (CertificateRevocation revoked : access.revoked()) {
                terminal.out()
                        .println("revoked certificate of " + JsonFields.printable(revoked.name()) + ": "
                                + JsonFields.printable(revoked.fingerprint()));
            }
            return CommandLine.ExitCode.OK;
        }
    }

    private static String row(RoleGrant rule) {
        String where = String.join(
                ", ",
                Stream.of(
                                rule.stacks().stream().map(each -> "stack " + each),
                                rule.labels().stream().map(each -> "label " + each),
                                rule.nodes().stream().map(each -> "node " + each))
                        .flatMap(parts -> parts)
                        .map(JsonFields::printable)
                        .toList());
        return ROW.formatted(
                        JsonFields.printable(rule.subject()),
                        JsonFields.printable(rule.role()),
                        where.isEmpty() ? "cluster" : where,
                        JsonFields.printable(String.join(", ", rule.allowed())))
                .stripTrailing();
    }

    @Command(
            name = "log",
            description = "Show a node's audit log, one JSON line per request.",
            footer = "skep access log --user anna --tail 20",
            mixinStandardHelpOptions = true)
    private static final class Log implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        @SuppressWarnings("UnusedVariable")
        private JsonOnlyOption format = new JsonOnlyOption();

        @Mixin
        private DaemonClient daemon = DaemonClient.forOneNode();

        @Option(
                names = "--user",
                paramLabel = "USER",
                defaultValue = "",
                description = "Show only requests of this user")
        private String user = "";

        @Option(
                names = {"-n", "--tail"},
                paramLabel = "LINES",
                defaultValue = "100",
                description = "Number of lines to show from the end of the log (default: ${DEFAULT-VALUE})")
        private int tail;

        private Log(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            AuditEntries log = daemon.api()
                    .call(AccessRoutes.LOG.at().withQuery(new AuditEntries.Query(Integer.toString(tail), user)));
            for (AuditEntries.Entry entry : log.entries()) {
                terminal.printJson(JsonEncoder.object(entry));
            }
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "check",
            description = {
                "Check whether a user may run a docker command, and show the matching rule. Exits with 1 if not."
            },
            footer = "skep access check anna service rm shop_web",
            mixinStandardHelpOptions = true)
    private static final class Check implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private FormatOption format = new FormatOption();

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        @Option(names = "--group", paramLabel = "GROUP", description = "Group in the user's certificate (repeatable)")
        private List<String> groups = new ArrayList<>();

        @Parameters(index = "0", paramLabel = "USER", description = "User (common name of the certificate)")
        private String name = "";

        @Parameters(index = "1..*", paramLabel = "COMMAND", description = "Arguments of the docker command")
        private List<String> words = new ArrayList<>();

        private Check(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            JsonView json =
                    daemon.api().json(AccessRoutes.CHECK.at().withBody(new AccessCheckRequest(name, groups, words)));
            AccessDecision answer = AccessRoutes.CHECK.response().read(json);
            if (format.isJson()) {
                terminal.printJson(json);
                return answer.allowed() ? CommandLine.ExitCode.OK : CommandLine.ExitCode.SOFTWARE;
            }

            if (!answer.allowed()) {
                terminal.out().println("no: " + JsonFields.printable(UserErrorText.clean(answer.reason())));
                return CommandLine.ExitCode.SOFTWARE;
            }
            terminal.out().println(answer.rule() != null ? "yes, by rule: " + row(answer.rule()) : "yes");
            return CommandLine.ExitCode.OK;
        }
    }
}
