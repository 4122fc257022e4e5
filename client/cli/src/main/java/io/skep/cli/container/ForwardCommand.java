package io.skep.cli.container;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.service.ProjectOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;

/** {@code skep forward}: makes ports of a task reachable on this computer's loopback address. */
@Command(
        name = "forward",
        description = {
            "Forward local TCP ports to a container of a service, until Ctrl-C.",
            "It listens on 127.0.0.1 only. The container's ports need not be published."
        },
        footer = {"skep forward db 5432", "skep forward web 8080:80"},
        mixinStandardHelpOptions = true)
public final class ForwardCommand implements Callable<Integer> {
    private static final int CONNECTIONS_MAX = 128;
    private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");

    private final CommandContext context;
    private final Semaphore connections = new Semaphore(CONNECTIONS_MAX);
    private final CompletableFuture<Integer> failure = new CompletableFuture<>();
    private volatile String containerPath = "";

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Mixin
    private ReplicaOption replica = new ReplicaOption();

    @Parameters(index = "0", paramLabel = "SERVICE", description = "Service, task or container name")
    private String name = "";

    @Parameters(
            index = "1..*",
            arity = "1..*",
            paramLabel = "[LOCAL:]PORT",
            converter = MappingConverter.class,
            description = "Port of the container, and the local one (default: the same if it is free, or else any)")
    private List<Mapping> mappings = new ArrayList<>();

    /** @param exact whether the user has chosen the local port */
    record Mapping(int local, int remote, boolean exact) {}

    static final class MappingConverter implements ITypeConverter<Mapping> {
        @Override
        public Mapping convert(String text) {
            Matcher ports = Pattern.compile("(?:([0-9]{1,5}):)?([1-9][0-9]{0,4})(?:/tcp)?")
                    .matcher(text);
            if (ports.matches()) {
                int remote = Integer.parseInt(ports.group(2));
                int local = ports.group(1) == null ? remote : Integer.parseInt(ports.group(1));
                if (Math.max(local, remote) <= 65535) {
                    return new Mapping(local, remote, ports.group(1) != null);
                }
            }
            throw new TypeConversionException("expected TCP ports up to 65535, such as 5432 or 8080:80");
        }
    }

    public ForwardCommand(CommandContext context) {
        this.context = context;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        String task = locate();
        List<ServerSocket> listeners = new ArrayList<>();
        try {
            for (Mapping mapping : mappings) {
                ServerSocket listener = listen(mapping);
                listeners.add(listener);
                context.out()
                        .println("Forwarding 127.0.0.1:" + listener.getLocalPort() + " to port " + mapping.remote()
                                + " of " + task);
                Thread.ofPlatform().daemon().start(() -> accept(listener, mapping.remote()));
            }
            return ProcessSession.await(failure);
        } finally {
            for (ServerSocket listener : listeners) {
                listener.close();
            }
        }
    }

    /** Chooses the container, and returns its task's name. */
    private String locate() throws IOException {
        try (ApiClient api = daemon.reusingApi()) {
            ServiceResolver resolver = project.resolver(context, api);
            ReplicaOption.Replica chosen = replica.firstRunning(api, resolver, resolver.resolve(name));
            containerPath = chosen.path();
            return chosen.name();
        }
    }

    private static ServerSocket listen(Mapping mapping) throws IOException {
        try {
            return new ServerSocket(mapping.local(), CONNECTIONS_MAX, LOOPBACK);
        } catch (IOException e) {
            if (mapping.exact()) {
                throw new IOException(
                        "cannot listen on 127.0.0.1:" + mapping.local() + ": " + e.getMessage()
                                + "; choose another local port, or omit it",
                        e);
            }
            return new ServerSocket(0, CONNECTIONS_MAX, LOOPBACK);
        }
    }

    private void accept(ServerSocket listener, int port) {
        try {
            while (true) {
                Socket client = listener.accept();
                if (connections.tryAcquire()) {
                    Thread.ofPlatform().daemon().start(() -> serve(client, port));
                } else {
                    client.close();
                    context.err().println("skep: refused a connection: the limit is " + CONNECTIONS_MAX + " at a time");
                }
            }
        } catch (IOException e) {
            failure.completeExceptionally(e);
        }
    }

    private void serve(Socket client, int port) {
        try (client;
                UpgradedConnection remote = connect(port)) {
            relay(client, remote);
        } catch (IOException e) {
            if (e instanceof ApiStatusException rejection && rejection.status() == 403) {
                failure.completeExceptionally(e);
            } else {
                context.err().println("skep: " + e.getMessage());
            }
        } finally {
            connections.release();
        }
    }

    private UpgradedConnection connect(int port) throws IOException {
        String tried = containerPath;
        try {
            return open(tried, port);
        } catch (ApiStatusException e) {
            // The task may have been replaced.
            locate();
            if (containerPath.equals(tried)) {
                throw e;
            }
            return open(containerPath, port);
        }
    }

    private UpgradedConnection open(String container, int port) throws IOException {
        return UpgradedConnection.open(daemon.api(), ApiRequest.of("POST", container + "/forward?port=" + port));
    }

    private static void relay(Socket client, UpgradedConnection remote) {
        Thread.ofPlatform().daemon().start(() -> {
            try {
                remote.sendAll(client.getInputStream());
            } catch (IOException _) {
                remote.close();
            }
        });
        try {
            client.setTcpNoDelay(true);
            remote.input().transferTo(client.getOutputStream());
        } catch (IOException _) {
            // Browsers reset connections all the time, and the local program reports any other loss.
        }
    }
}
