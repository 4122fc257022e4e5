package io.skep.cli;

import io.skep.certs.CertificateFolder;
import io.skep.certs.CredentialException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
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

/** {@code skep access}: who may do what through the API. */
@Command(
        name = "access",
        description = {
            "Says who may do what through the API. A person is the name in their certificate.",
            "Until \"skep access enable\" every certificate is an administrator's."
        },
        synopsisSubcommandLabel = "COMMAND",
        mixinStandardHelpOptions = true)
final class AccessCommand implements Runnable {
    private static final String PATH = "/skep/access";
    private static final String ROW = "%-20s %-9s %-40s %s";

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private AccessCommand() {}

    static CommandLine commandLine(Terminal terminal) {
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
            description = "Lets the rules hold. Refuses to lock you out.",
            mixinStandardHelpOptions = true)
    private static final class Enable implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        private Enable(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            var _ = engine.post(PATH, Map.of("Enabled", true));
            terminal.out().println("The rules hold. Who has none may do nothing; \"skep access ls\" shows them.");
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "disable",
            description = "Makes every certificate an administrator's again. The rules stay for later.",
            mixinStandardHelpOptions = true)
    private static final class Disable implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        private Disable(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            var _ = engine.post(PATH, Map.of("Enabled", false));
            terminal.out().println("Every certificate is an administrator's now, except those that were revoked.");
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "grant",
            description = {
                "Gives somebody a role: viewer, operator or admin.",
                "It holds where any of the scopes says so, and everywhere without one."
            },
            mixinStandardHelpOptions = true)
    private static final class Grant implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        @Parameters(index = "0", paramLabel = "WHO", description = "Name in a certificate, or group:NAME.")
        private String subject = "";

        @Parameters(index = "1", paramLabel = "ROLE", description = "viewer, operator or admin.")
        private String role = "";

        @Option(names = "--stack", paramLabel = "STACK", description = "Stack; * stands for any characters.")
        private List<String> stacks = new ArrayList<>();

        @Option(names = "--label", paramLabel = "LABEL", description = "Label of objects, with or without =value.")
        private List<String> labels = new ArrayList<>();

        @Option(
                names = "--node",
                paramLabel = "NODE",
                description = "Node, and the tasks there; * stands for any characters.")
        private List<String> nodes = new ArrayList<>();

        @Option(
                names = "--allow",
                paramLabel = "WHAT",
                description = "Additional permission: environment, or KIND:NAME with capability, config, device, image,"
                        + " log-driver, mount, name, network, port, secret, share, sysctl, ulimit, volume or"
                        + " volume-driver.")
        private List<String> allowed = new ArrayList<>();

        private Grant(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            Map<String, Object> rule = new LinkedHashMap<>();
            rule.put("Subject", subject);
            rule.put("Role", role);
            rule.put("Stacks", stacks);
            rule.put("Labels", labels);
            rule.put("Nodes", nodes);
            rule.put("Allowed", allowed);
            var _ = engine.post(PATH, Map.of("Grant", rule));
            terminal.out().println("Granted" + (isEnabled() ? "." : ", for when you say: skep access enable"));
            return CommandLine.ExitCode.OK;
        }

        private boolean isEnabled() throws IOException {
            return Boolean.TRUE.equals(engine.get(PATH).get("Enabled"));
        }
    }

    @Command(
            name = "socket",
            description = {
                "Makes a socket on each node for a program that may do less, such as a proxy or a log viewer.",
                "\"skep access revoke socket:NAME\" takes it away."
            },
            mixinStandardHelpOptions = true)
    private static final class Socket implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        @Parameters(index = "0", paramLabel = "NAME", description = "Name of the socket, such as traefik.")
        private String name = "";

        @Option(names = "--role", paramLabel = "ROLE", defaultValue = "viewer", description = "viewer or operator.")
        private String role = "";

        @Option(names = "--stack", paramLabel = "STACK", description = "Stack; * stands for any characters.")
        private List<String> stacks = new ArrayList<>();

        private Socket(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            Map<String, Object> rule = Map.of("Subject", "socket:" + name, "Role", role, "Stacks", stacks);
            var _ = engine.post(PATH, Map.of("Grant", rule));
            String root = WhyCommand.text(engine.get("/info"), "DockerRootDir");
            terminal.out().println("Made. A service on a manager finds it as /var/run/docker.sock with");
            terminal.out()
                    .println("  --constraint node.role==manager --mount type=bind,source=" + root + "/sockets/" + name
                            + ",target=/var/run");
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "revoke",
            description = {
                "Ends all rules for somebody, or one certificate for good.",
                "Open connections that may do less than before end too."
            },
            mixinStandardHelpOptions = true)
    private static final class Revoke implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        @Parameters(
                arity = "0..1",
                paramLabel = "WHO",
                description = "Name in a certificate, or group:NAME, as it was granted.")
        private @Nullable String subject;

        @Option(
                names = "--certificate",
                paramLabel = "FILE",
                description = "Certificate that nobody may use any more, such as skep-certs/clients/anna/cert.pem.")
        private @Nullable Path certificate;

        private Revoke(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException, CredentialException {
            if ((subject == null) == (certificate == null)) {
                throw new EngineApi.RefusedException("give either WHO, or --certificate FILE");
            }
            if (certificate != null) {
                var identity = CertificateFolder.identity(certificate);
                var _ = engine.post(
                        PATH,
                        Map.of(
                                "RevokeCertificate",
                                Map.of("Fingerprint", identity.fingerprint(), "Name", identity.name())));
            } else if (subject != null) {
                var _ = engine.post(PATH, Map.of("Revoke", subject));
            }
            terminal.out().println("Revoked.");
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(name = "ls", description = "Lists the rules.", mixinStandardHelpOptions = true)
    private static final class ListRules implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        private ListRules(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            Map<?, ?> access = engine.get(PATH);
            terminal.out()
                    .println(
                            Boolean.TRUE.equals(access.get("Enabled"))
                                    ? "The rules hold."
                                    : "The rules do not hold yet: every certificate is an administrator's.");
            terminal.out().println(ROW.formatted("WHO", "ROLE", "WHERE", "ALSO"));
            for (Map<?, ?> rule : WhyCommand.objects(access, "Rules")) {
                terminal.out().println(row(rule));
            }
            for (Map<?, ?> revoked : WhyCommand.objects(access, "Revoked")) {
                terminal.out()
                        .println("revoked certificate of " + WhyCommand.text(revoked, "Name") + ": "
                                + WhyCommand.text(revoked, "Fingerprint"));
            }
            return CommandLine.ExitCode.OK;
        }
    }

    private static String row(Map<?, ?> rule) {
        String where = String.join(
                ", ",
                Stream.of(
                                WhyCommand.texts(rule, "Stacks").stream().map(each -> "stack " + each),
                                WhyCommand.texts(rule, "Labels").stream().map(each -> "label " + each),
                                WhyCommand.texts(rule, "Nodes").stream().map(each -> "node " + each))
                        .flatMap(parts -> parts)
                        .toList());
        return ROW.formatted(
                        WhyCommand.text(rule, "Subject"),
                        WhyCommand.text(rule, "Role"),
                        where.isEmpty() ? "everywhere" : where,
                        String.join(", ", WhyCommand.texts(rule, "Allowed")))
                .stripTrailing();
    }

    @Command(
            name = "log",
            description = "Shows a node's audit log, one line of JSON for each request.",
            mixinStandardHelpOptions = true)
    private static final class Log implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        @Option(names = "--user", paramLabel = "WHO", defaultValue = "", description = "Only what this person asked.")
        private String user = "";

        @Option(
                names = {"-n", "--tail"},
                paramLabel = "LINES",
                defaultValue = "100",
                description = "How many of the last lines (default: ${DEFAULT-VALUE}).")
        private int tail;

        private Log(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            Map<?, ?> log = engine.get(PATH + "/log?tail=" + tail + "&user=" + WhyCommand.encoded(user));
            for (Map<?, ?> entry : WhyCommand.objects(log, "Entries")) {
                terminal.out().println(EngineApi.json(entry));
            }
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "check",
            description = {
                "Answers whether somebody may do something, and by which rule. Exit code 1 means no.",
                "For example: skep access check anna service rm shop_web"
            },
            mixinStandardHelpOptions = true)
    private static final class Check implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        @Option(names = "--group", paramLabel = "GROUP", description = "Group in the person's certificate.")
        private List<String> groups = new ArrayList<>();

        @Parameters(index = "0", paramLabel = "WHO", description = "Name in a certificate.")
        private String name = "";

        @Parameters(index = "1..*", paramLabel = "COMMAND", description = "What docker would be told.")
        private List<String> words = new ArrayList<>();

        private Check(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            Map<?, ?> answer = engine.post(PATH + "/check", Map.of("Name", name, "Groups", groups, "Words", words));
            if (!Boolean.TRUE.equals(answer.get("Allowed"))) {
                terminal.out().println("no: " + WhyCommand.text(answer, "Reason"));
                return CommandLine.ExitCode.SOFTWARE;
            }
            terminal.out().println(answer.get("Rule") instanceof Map<?, ?> rule ? "yes, by: " + row(rule) : "yes");
            return CommandLine.ExitCode.OK;
        }
    }
}
