package io.skep.proxy;

import io.skep.control.cluster.NodeLiveness;
import io.skep.control.command.CommandHandler;
import io.skep.control.model.CommandException;
import io.skep.control.model.IdSource;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Network;
import io.skep.wire.ProxySettings;
import io.skep.wire.ServiceSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/** A cluster state whose services and devices have random proxy labels, created with the leader's own commands. */
final class RandomRoutes implements IdSource {
    private static final List<String> HOSTS = List.of("a.home", "*.apps.home", "x.apps.home", "a.test", "b.test");
    private static final List<String> PATHS = List.of("", "", "/api", "/admin", "/api/admin");

    private final Random random;
    private final List<String> accepted = new ArrayList<>();
    private final CommandHandler handler;
    private ClusterState state;

    /** Creates up to three services, and two routes to a device at this URL. */
    RandomRoutes(Random random, ProxySettings settings, String deviceUrl) {
        this.random = random;
        Transaction first = new Transaction(ClusterState.empty(), Instant.EPOCH);
        first.put(
                Kind.CLUSTER,
                Cluster.newBuilder().setId("cluster").setProxy(settings).build());
        Network.Builder ingress = Network.newBuilder().setId("ingress");
        ingress.getSpecBuilder().setIngress(true).getAnnotationsBuilder().setName("ingress");
        first.put(Kind.NETWORK, ingress.build());
        state = first.state();
        handler = new CommandHandler(this, new NodeLiveness(state, Instant.EPOCH), List::of);
        for (String name : List.of("one", "two", "three")) {
            // The leader rejects many combinations.
            for (int i = 0; i < 5 && state.services().byName(name) == null; i++) {
                addService(name);
            }
        }
        addDevice(deviceUrl);
        addDevice(deviceUrl);
    }

    ClusterState state() {
        return state;
    }

    private void addService(String name) {
        Map<String, String> labels = new TreeMap<>();
        // The same pages under two names are where one route bypasses another.
        boolean mirrored = random.nextInt(3) == 0;
        List<String> routes = List.of("", "b.", "c.", "d.");
        for (String route : mirrored ? routes : routes.subList(0, 1 + random.nextInt(4))) {
            Map<String, String> values = settings();
            values.put("path", pick(PATHS));
            values.put("port", pick(List.of("80", "80", "80", "81")));
            if (route.isEmpty() || random.nextBoolean()) {
                values.put("host", pick(HOSTS) + (random.nextInt(3) == 0 ? "," + pick(HOSTS) : ""));
            }
            if (mirrored) {
                int index = routes.indexOf(route);
                values.putAll(Map.of(
                        "host", index < 2 ? "a.home" : "b.test", "path", index % 2 == 0 ? "" : "/admin", "port", "80"));
            }
            values.forEach((key, value) -> labels.put("io.skep.proxy." + route + key, value));
        }
        Command.Builder command = Command.newBuilder();
        ServiceSpec.Builder spec = command.getCreateServiceBuilder().getSpecBuilder();
        spec.getAnnotationsBuilder().setName(name).putAllLabels(labels);
        spec.getReplicatedBuilder().setReplicas(1);
        spec.getTaskBuilder().getContainerBuilder().setImage("app:1");
        run(command, name + " " + labels);
    }

    private void addDevice(String url) {
        String name = pick(HOSTS) + pick(PATHS);
        Map<String, String> settings = settings();
        // A sticky device would cost a restart of HAProxy.
        settings.remove("options", "sticky,hsts");
        Command.Builder command = Command.newBuilder();
        command.getUpdateProxyBuilder()
                .setOnlyRoutes(true)
                .addPutRoutesBuilder()
                .setName(name)
                .setUrl(url)
                .putAllSettings(settings);
        run(command, "device " + name + " " + settings);
    }

    private Map<String, String> settings() {
        Map<String, String> values = new TreeMap<>();
        values.put("access", pick(List.of("", "", "lan", "public")));
        String login = pick(List.of("", "", "none", "all", "anna", "anna,ben", "Ben"));
        values.put("login", login);
        values.put("login-exempt", !login.isEmpty() && random.nextInt(4) == 0 ? "lan" : "");
        values.put("options", pick(List.of("", "", "", "strip-path", "http", "sticky,hsts")));
        values.put("redirect", random.nextInt(12) == 0 ? "https://elsewhere.test" : "");
        values.values().removeIf(String::isEmpty);
        return values;
    }

    private void run(Command.Builder command, String description) {
        Transaction transaction = new Transaction(state, Instant.EPOCH);
        try {
            var _ = handler.handle(transaction, Instant.EPOCH, command.build());
            state = transaction.state();
            accepted.add(description);
        } catch (CommandException _) {
            // A rejected command changes nothing.
        }
    }

    private String pick(List<String> values) {
        return values.get(random.nextInt(values.size()));
    }

    @Override
    public String nextId() {
        return "%025d".formatted(random.nextLong(Long.MAX_VALUE));
    }

    @Override
    public byte[] randomBytes(int count) {
        byte[] bytes = new byte[count];
        random.nextBytes(bytes);
        return bytes;
    }

    @Override
    public int nextInt(int bound) {
        return random.nextInt(bound);
    }

    @Override
    public String toString() {
        return String.join("\n", accepted).replace("io.skep.proxy.", "");
    }
}
