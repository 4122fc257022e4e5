package io.skep.e2e.lab;

import static java.util.Objects.requireNonNull;

import java.util.Deque;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Lends a test two hosts on which Skep already runs, with the image {@code bb:1} and the LAN domain {@code home}. That
 * saves starting and warming up two daemons.
 *
 * <p>One test has them at a time, and forms its cluster with them. It may add hosts from number 3 on. Afterwards they
 * get the checks of {@link Lab#close}, leave the cluster and lose all containers, volumes and networks. The hosts of a
 * failed test are not used again. A test that needs other flags, or changes a host for good, takes its own {@link Lab}.
 */
public final class SharedHosts implements BeforeEachCallback, AfterEachCallback {
    /** For {@code @Order}: the classes run near the end, so that no daemons idle beside the others. */
    public static final int ORDER = Integer.MAX_VALUE - 1;

    private static final int HOSTS = 2;

    private static final String RESET = """
            docker() { command docker -H "$0" "$@"; }
            [ "$(docker info --format '{{.Swarm.LocalNodeState}}')" = inactive ] || docker swarm leave --force
            for container in $(docker ps -aq); do docker rm --force --volumes "$container"; done
            for volume in $(docker volume ls -q); do docker volume rm "$volume"; done
            for network in $(docker network ls -q --filter type=custom); do docker network rm "$network"; done
            """;

    /** The labs that no test has. JUnit closes it after the last test. */
    private record Pool(Deque<Lab> free) implements AutoCloseable {
        @Override
        public void close() {
            free.parallelStream().forEach(Lab::close);
        }
    }

    private @Nullable Pool pool;
    private @Nullable Lab lab;

    @Override
    public void beforeEach(ExtensionContext context) {
        pool = context.getRoot()
                .getStore(ExtensionContext.Namespace.GLOBAL)
                .computeIfAbsent(Pool.class, _ -> new Pool(new ConcurrentLinkedDeque<>()), Pool.class);
    }

    /** Returns the lab, whose hosts 1 and 2 are in no cluster at first. */
    public Lab lab() {
        if (lab != null) {
            return lab;
        }
        Lab used = requireNonNull(pool, "register SharedHosts as an extension")
                .free()
                .poll();
        if (used != null) {
            used.reportToCurrentTest();
            lab = used;
            return used;
        }
        String net = LabAddresses.allocateSubnet();
        Lab created = Lab.onSubnet("p" + net.substring("10.20".length()).replace(".", "") + "h", net);
        lab = created;
        List.of(created.add(1), created.add(2)).parallelStream().forEach(host -> {
            host.startWithContainers("--lan-domain=home");
            host.load(created.image());
        });
        return created;
    }

    /** Forms a cluster of host 1 alone, with these flags for {@code swarm init}. */
    public LabSwarm manager(String... flags) {
        LabSwarm swarm = new LabSwarm(lab());
        swarm.init(lab().host(1), flags);
        return swarm;
    }

    /** Like {@link #manager}, with host 2 as a worker. */
    public LabSwarm managerAndWorker(String... flags) {
        LabSwarm swarm = manager(flags);
        swarm.join(lab().host(2), "worker");
        return swarm;
    }

    @Override
    public void afterEach(ExtensionContext context) {
        Lab used = lab;
        if (used == null) {
            return;
        }
        lab = null;
        boolean reusable = false;
        try {
            if (context.getExecutionException().isEmpty()) {
                used.requireNoDifferencesOrLeaks();
                reset(used);
                requireNonNull(pool).free().push(used);
                reusable = true;
            }
        } finally {
            if (!reusable) {
                used.close();
            }
        }
    }

    private static void reset(Lab lab) {
        lab.hosts().stream().filter(host -> host.number() > HOSTS).forEach(lab::remove);
        lab.hosts().parallelStream()
                .forEach(host -> Shell.run("bash", "-ec", RESET, host.socket()).expect());
        Stream<String> find = Stream.of("find", lab.state().toString(), "-mindepth", "1", "-maxdepth", "1");
        Stream<String> kept = Stream.of(
                        lab.image(), lab.host(1).directory(), lab.host(2).directory())
                .flatMap(path -> Stream.of("!", "-path", path.toString()));
        Stream<String> remove = Stream.of("-exec", "rm", "-rf", "--one-file-system", "{}", "+");
        Shell.run(Stream.of(find, kept, remove).flatMap(words -> words).toArray(String[]::new))
                .expect();
    }
}
