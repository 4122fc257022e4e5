package io.skep.cli.node;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.SecretInput;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.ApiObjects;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.SpecEdits;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep swarm}: the steps of a manual setup or a recovery, with the arguments of Docker's commands. */
@Command(
        name = "swarm",
        description = "Join, leave, unlock or recover one node, without cluster.yaml.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep swarm join-token worker",
        mixinStandardHelpOptions = true)
public final class SwarmCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private SwarmCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new SwarmCommand())
                .addSubcommand(new Init(terminal))
                .addSubcommand(new JoinToken(terminal))
                .addSubcommand(new Join(terminal))
                .addSubcommand(new Leave(terminal))
                .addSubcommand(new Unlock(terminal))
                .addSubcommand(new UnlockKey(terminal))
                .addSubcommand(new Update(terminal))
                .addSubcommand(new RootCa(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    /** The addresses of a node that creates or joins a cluster. */
    static final class Addresses {
        @Option(
                names = "--advertise-addr",
                paramLabel = "ADDRESS",
                description = "Address or interface at which other nodes reach this one")
        private String advertised = "";

        @Option(
                names = "--listen-addr",
                paramLabel = "ADDRESS",
                description = "Address to listen on (default: 0.0.0.0:2377)")
        private String listen = "0.0.0.0:2377";

        @Option(
                names = "--data-path-addr",
                paramLabel = "ADDRESS",
                description = "Address or interface for overlay traffic")
        private String dataPath = "";

        Map<String, Object> with(Map<String, Object> fields) {
            Map<String, Object> request = new HashMap<>(fields);
            request.putAll(Map.of("AdvertiseAddr", advertised, "ListenAddr", listen, "DataPathAddr", dataPath));
            return request;
        }
    }

    @Command(
            name = "init",
            description = "Create a cluster with this node as its manager.",
            footer = "skep swarm init --advertise-addr 192.168.1.11",
            mixinStandardHelpOptions = true)
    static final class Init extends ApiCommand {
        @Mixin
        private Addresses addresses = new Addresses();

        @Option(names = "--force-new-cluster", description = "Keep this manager's state, and make it the only manager")
        private boolean force;

        Init(CommandContext terminal) {
            super(terminal, DaemonClient.forOneNode());
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            api.post("/swarm/init", addresses.with(Map.of("ForceNewCluster", force)));
            print("This node is the cluster's only manager. To add a node, run: skep swarm join-token worker");
        }
    }

    @Command(
            name = "join-token",
            description = "Print the command that joins a node.",
            footer = "skep swarm join-token worker",
            mixinStandardHelpOptions = true)
    static final class JoinToken extends ApiCommand {
        @Parameters(paramLabel = "ROLE", description = "worker or manager")
        private String role = "";

        @Option(names = "--rotate", description = "Replace the token first")
        private boolean rotate;

        JoinToken(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            String field = switch (role) {
                case "worker" -> "Worker";
                case "manager" -> "Manager";
                default -> throw new IOException("invalid role \"" + role + "\": expected worker or manager");
            };
            if (rotate) {
                ApiObjects.update(api, "/swarm", "&rotate" + field + "Token=true", "", swarm -> swarm.fields("Spec"));
            }
            String token = api.get("/swarm").text("JoinTokens", field);
            if (token.isEmpty()) {
                throw new IOException("access denied: join tokens require the admin role");
            }
            JsonView manager = api.get("/nodes/" + api.get("/info").text("Swarm", "NodeID"));
            print("skep swarm join --token " + token + " " + manager.text("ManagerStatus", "Addr"));
        }
    }

    @Command(
            name = "join",
            description = "Join this node to a cluster.",
            footer = "skep swarm join --token TOKEN 192.168.1.11:2377",
            mixinStandardHelpOptions = true)
    static final class Join extends ApiCommand {
        @Mixin
        private Addresses addresses = new Addresses();

        @Option(names = "--token", paramLabel = "TOKEN", required = true, description = "Join token")
        private String token = "";

        @Parameters(paramLabel = "MANAGER", description = "Address of a manager")
        private String manager = "";

        Join(CommandContext terminal) {
            super(terminal, DaemonClient.forOneNode());
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            api.post("/swarm/join", addresses.with(Map.of("JoinToken", token, "RemoteAddrs", List.of(manager))));
            print("This node has joined the cluster.");
            TwoManagers.warn(terminal, api);
        }
    }

    @Command(
            name = "leave",
            description = "Take this node out of its cluster, and delete its cluster state.",
            footer = "skep swarm leave",
            mixinStandardHelpOptions = true)
    static final class Leave extends ApiCommand {
        @Option(
                names = {"-f", "--force"},
                description = "Also if it is a manager; on the last one, this deletes the cluster")
        private boolean force;

        Leave(CommandContext terminal) {
            super(terminal, DaemonClient.forOneNode());
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            api.post("/swarm/leave?force=" + force, Map.of());
            print("This node has left the cluster.");
        }
    }

    @Command(
            name = "unlock",
            description = {
                "Unlock this manager after a restart.",
                "Prompts for the key, or reads it from standard input."
            },
            footer = "skep swarm unlock",
            mixinStandardHelpOptions = true)
    static final class Unlock extends ApiCommand {

        Unlock(CommandContext terminal) {
            super(terminal, DaemonClient.forOneNode());
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            api.post(
                    "/swarm/unlock",
                    Map.of("UnlockKey", SecretInput.ask(terminal, "Unlock key").strip()));
            print("This manager is unlocked.");
        }
    }

    @Command(
            name = "unlock-key",
            description = "Print the key that unlocks the managers.",
            footer = "skep swarm unlock-key",
            mixinStandardHelpOptions = true)
    static final class UnlockKey extends ApiCommand {
        @Option(names = "--rotate", description = "Replace the key first")
        private boolean rotate;

        UnlockKey(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            if (rotate) {
                ApiObjects.update(api, "/swarm", "&rotateManagerUnlockKey=true", "", swarm -> swarm.fields("Spec"));
            }
            String key = api.get("/swarm/unlockkey").text("UnlockKey");
            if (key.isEmpty()) {
                throw new IOException("autolock is off; enable it with: skep swarm update --autolock=true");
            }
            print(key);
        }
    }

    @Command(
            name = "update",
            description = "Change the cluster's autolock, heartbeat period or certificate lifetime.",
            footer = "skep swarm update --autolock=true",
            mixinStandardHelpOptions = true)
    static final class Update extends ApiCommand {
        @Option(
                names = "--autolock",
                paramLabel = "true|false",
                arity = "0..1",
                fallbackValue = "true",
                description = "Require a key to start a manager")
        private @Nullable Boolean autolock;

        @Option(
                names = "--dispatcher-heartbeat",
                paramLabel = "DURATION",
                converter = DurationConverter.class,
                description = "Period of the nodes' heartbeats")
        private @Nullable Duration heartbeat;

        @Option(
                names = "--cert-expiry",
                paramLabel = "DURATION",
                converter = DurationConverter.class,
                description = "Lifetime of node certificates")
        private @Nullable Duration expiry;

        Update(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            ApiObjects.update(api, "/swarm", swarm -> {
                Map<String, ?> spec = swarm.fields("Spec");
                if (autolock != null) {
                    spec = SpecEdits.with(spec, autolock, "EncryptionConfig", "AutoLockManagers");
                }
                if (heartbeat != null) {
                    spec = SpecEdits.with(
                            spec, TimeUnit.NANOSECONDS.convert(heartbeat), "Dispatcher", "HeartbeatPeriod");
                }
                return expiry == null
                        ? spec
                        : SpecEdits.with(spec, TimeUnit.NANOSECONDS.convert(expiry), "CAConfig", "NodeCertExpiry");
            });
            print("Updated the cluster.");
            if (autolock != null && autolock) {
                print("Keep this key outside the cluster; no manager starts without it: "
                        + api.get("/swarm/unlockkey").text("UnlockKey"));
            }
        }
    }

    @Command(
            name = "ca",
            description = "Print or replace the root CA of the node certificates.",
            footer = "skep swarm ca --rotate",
            mixinStandardHelpOptions = true)
    static final class RootCa extends ApiCommand {
        @Option(names = "--rotate", description = "Start replacing the CA, all node certificates and the join tokens")
        private boolean rotate;

        @Option(names = "--ca-cert", paramLabel = "FILE", description = "Certificate of your own CA")
        private @Nullable Path certificate;

        @Option(names = "--ca-key", paramLabel = "FILE", description = "Its private key")
        private @Nullable Path key;

        RootCa(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            if ((certificate == null) != (key == null) || (key != null && !rotate)) {
                throw new IOException("your own CA needs all of --rotate, --ca-cert and --ca-key");
            }
            if (rotate) {
                ApiObjects.update(api, "/swarm", swarm -> {
                    Map<String, @Nullable Object> config = swarm.fields("Spec", "CAConfig");
                    config.put("SigningCACert", certificate == null ? "" : SecretInput.read(certificate));
                    config.put("SigningCAKey", key == null ? "" : SecretInput.read(key));
                    config.put("ForceRotate", swarm.number("Spec", "CAConfig", "ForceRotate") + (key == null ? 1 : 0));
                    return SpecEdits.with(swarm.fields("Spec"), config, "CAConfig");
                });
            }
            JsonView swarm = api.get("/swarm");
            if (swarm.flag("RootRotationInProgress")) {
                terminal.err()
                        .println(
                                "The rotation continues until every node has a new certificate; check it with: skep swarm ca");
            }
            if (!rotate) {
                print(swarm.text("TLSInfo", "TrustRoot").strip());
            }
        }
    }
}
