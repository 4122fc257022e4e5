package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.HttpLoad;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * A real Docker swarm with two workers, for {@code skep cluster adopt}. The service {@code front} on one worker passes
 * requests to {@code web} on the other, {@code each} runs on every node, and {@code db} has a volume on the last
 * manager and no constraint that keeps it there. Only Skep's load balancer is relied on, because Docker's needs IPVS.
 */
final class AdoptionLab implements AutoCloseable {
    private static final Duration SETTLED = Duration.ofMinutes(3);

    /** Less than the minute after which Docker Engines look for a manager's gossip themselves. */
    private static final Duration OVERLAY_RETURNS = Duration.ofSeconds(20);

    /** A name filter is a regular expression, which the random ID in another task's name can match. */
    private static final String DATABASE = "-f label=com.docker.swarm.service.name=db";

    private static final String DESCRIBE = """
            docker node inspect $(docker node ls -q) --format \
              '{{.ID}} {{.Spec.Role}} {{.Spec.Availability}} {{.Spec.Labels}} {{.Description.Engine.Labels.rack}}' | sort
            docker service inspect web each db --format \
              '{{.ID}} {{.Endpoint.VirtualIPs}} {{.Endpoint.Ports}} {{.Spec.TaskTemplate.Placement.Constraints}}'
            docker network inspect shop --format '{{.Id}} {{range .IPAM.Config}}{{.Subnet}}{{end}}'
            docker secret ls -q; docker config ls -q
            docker swarm join-token -q worker; docker swarm join-token -q manager; docker swarm ca
            """;

    final DebianLab lab;
    final List<DebianHost> managers;
    final List<DebianHost> workers;

    private final CompletableFuture<Path> packages =
            CompletableFuture.supplyAsync(DebianLab::packages, Thread::startVirtualThread);
    private final List<DebianHost> hosts;
    private String description = "";
    private String workerContainers = "";

    /** Boots the hosts, which are in no swarm yet. */
    AdoptionLab(String prefix, int managerCount) throws IOException {
        lab = new DebianLab(prefix);
        try {
            hosts = lab.addWithDocker(IntStream.rangeClosed(1, managerCount + 2).toArray());
        } catch (RuntimeException e) {
            lab.close();
            throw e;
        }
        managers = hosts.subList(0, managerCount);
        workers = hosts.subList(managerCount, hosts.size());
    }

    DebianHost first() {
        return managers.getFirst();
    }

    /** Replaces Debian 12's dockerd with the newer one that {@code bin/test} fetched. */
    void useNewerDocker() {
        for (DebianHost host : hosts) {
            host.shell("""
                    systemctl stop docker.service
                    ln -sf %1$s/usr/sbin/dockerd %1$s/usr/sbin/docker-proxy /usr/sbin/
                    ln -sf /usr/sbin/docker-proxy /usr/bin/
                    systemctl start docker.service
                    docker version --format '{{.Server.Version}}' | grep -v '^20'
                    """.formatted(System.getProperty("skep.newer.docker"))).expect();
        }
    }

    /** Gives the newer Docker on the managers the image store and the minimum API version of Docker 29.0. */
    void useDefaultsOfDocker29() {
        for (DebianHost host : managers) {
            host.shell("""
                    ln -sf %s/usr/bin/docker /usr/bin/
                    echo DOCKER_MIN_API_VERSION=1.44 >>/etc/default/docker
                    echo DOCKER_OPTS=--feature=containerd-snapshotter=true >>/etc/default/docker
                    systemctl reset-failed docker.service
                    systemctl restart docker.service
                    docker version | grep 'minimum version 1.44'
                    docker info | grep io.containerd.snapshotter
                    """.formatted(System.getProperty("skep.newer.docker"))).expect();
        }
    }

    /** Creates the swarm and its services. The unlock key of an autolocked one is in the laptop's file {@code key}. */
    void createSwarm(boolean autolock) throws IOException {
        for (DebianHost host : hosts) {
            Files.copy(lab.image(), host.directory().resolve("image.tar"));
            host.shell("""
                    echo '{"labels": ["rack=7"], "insecure-registries": ["%s.0/24"]}' >/etc/docker/daemon.json
                    systemctl reload docker
                    systemctl set-environment DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1
                    docker load -q -i image.tar
                    """.formatted(lab.network().net())).expect();
        }
        first().shell("docker swarm init --autolock=" + autolock + " --advertise-addr " + first().address())
                .expect();
        if (autolock) {
            Files.writeString(lab.laptop().resolve("key"), docker("swarm unlock-key -q") + "\r\n");
        }
        for (DebianHost host : hosts.subList(1, hosts.size())) {
            String token = docker("swarm join-token -q " + (workers.contains(host) ? "worker" : "manager"));
            host.shell("docker swarm join --token " + token + " " + first().address())
                    .expect();
        }
        first().shell("""
                docker network create -d overlay --attachable --subnet 10.9.0.0/24 shop
                printf hunter2 | docker secret create password -
                printf blue | docker config create colour -
                docker node update --label-add disk=ssd %1$s
                create() { docker service create -d --no-resolve-image --network shop --hostname '{{.Node.Hostname}}' "$@"; }
                serve='hostname >/tmp/name; httpd -f -p 80 -h /tmp & trap "exit 0" TERM; wait'
                create --name web --constraint node.hostname==%2$s bb:1 sh -c "$serve"
                create --name front -p mode=host,published=8080,target=80 --constraint node.hostname==%3$s \
                  bb:1 nc -ll -p 80 -e nc tasks.web 80
                create --name each -p 8081:80 --mode global --restart-delay 1s bb:1 sh -c "$serve"
                create --name db --constraint node.labels.disk==ssd --restart-delay 1s --secret password --config colour \
                  --mount type=volume,source=data,target=/data,volume-label=kept=yes bb:1 sh -c "$serve"
                """.formatted(
                                managers.getLast().name(),
                                workers.getFirst().name(),
                                workers.getLast().name()))
                .expect();
        awaitServices();
        docker("service update -d --constraint-rm node.labels.disk==ssd db");
        workers.getFirst()
                .shell("docker run -d --name alone --network shop bb:1 sleep 9999")
                .expect();
        managers.getLast().shell("""
                run() { docker run -d --stop-timeout 0 "$@" bb:1 sleep 9999; }
                run --name kept --restart always --network shop --ip 10.9.0.200
                run --name kept-sidecar --restart unless-stopped --network container:kept
                run --name stopped --restart unless-stopped --network shop
                docker stop stopped
                """).expect();
        inDatabase("echo before >/data/rows; chown 12:34 /data/rows; chmod 640 /data/rows; ln /data/rows /data/link");
        description = first().shell(DESCRIBE).expect();
        workerContainers = workerContainers();
        assertWhole(false);
    }

    /** Runs a service on the manager whose image is named by the digest of a registry that is gone. */
    String pinByDigest() throws IOException, InterruptedException {
        try (LabRegistry registry = new LabRegistry(lab.network())) {
            String name = registry.address() + "/bb";
            first().shell("docker tag bb:1 " + name + "; docker push " + name).expect();
            String pinned = docker("image inspect --format '{{range .RepoDigests}}{{println .}}{{end}}' " + name
                    + " | grep -F " + name);
            docker("service create -q --no-resolve-image --name pinned --constraint node.role==manager"
                    + " --update-monitor 1ms --stop-signal KILL --restart-delay 1s " + pinned + " sleep 9999");
            return pinned;
        }
    }

    /** Runs Docker's command line on the first manager. */
    String docker(String arguments) {
        return first().shell("docker " + arguments).expect();
    }

    /** Runs a script in the container of {@code db}, which must be on the last manager. */
    String inDatabase(String script) {
        return managers.getLast()
                .shell("docker exec $(docker ps -q " + DATABASE + ") sh -ec '" + script + "'")
                .expect();
    }

    private List<String> databaseContainers() {
        return managers.getLast()
                .shell("docker ps --format '{{.Names}} {{.Status}}' " + DATABASE)
                .lines();
    }

    /** Starts the requests to {@code front}, each of which needs DNS and the overlay network between the workers. */
    HttpLoad startTraffic() {
        HttpLoad.awaitServers(workers.getLast().machine(), 1);
        return new HttpLoad(List.of(workers.getLast().machine()));
    }

    private String command(String options) {
        return "exec skep cluster adopt --package " + packages.join() + " " + options + " "
                + managers.stream().map(DebianHost::name).collect(Collectors.joining(" "));
    }

    /** Runs {@code skep cluster adopt}, requires its exit code, and returns its output and errors. */
    String adopt(int status, String options) {
        return adoptUntil("", options, status);
    }

    /** Kills {@code skep cluster adopt} and its ssh processes as soon as a line of its output has the text. */
    void killAt(String text, String options) {
        assertThat(adoptUntil(text, options, 137)).contains(text);
    }

    private String adoptUntil(String text, String options, int status) {
        Shell.Result result = lab.follow(command(options), line -> !text.isEmpty() && line.contains(text));
        assertThat(result.status()).as(() -> result.out() + diagnostics()).isEqualTo(status);
        return result.out();
    }

    /** Requires the swarm as it was created, with this engine on every manager and no restart on the workers. */
    void assertWhole(boolean skep) {
        awaitServices();
        assertThat(first().shell(DESCRIBE).expect()).isEqualTo(description);
        assertThat(docker("node ls --format '{{.Status}} {{.ManagerStatus}}'").lines())
                .allMatch(line -> line.matches("Ready ?(Leader|Reachable)?"))
                .filteredOn(line -> line.matches(".*(Leader|Reachable)"))
                .hasSameSizeAs(managers);
        for (DebianHost manager : managers) {
            assertThat(manager.shell("systemctl is-active skepd docker || true").lines())
                    .extracting(state -> state.equals("active"))
                    .containsExactly(skep, !skep);
        }
        assertThat(workerContainers()).isEqualTo(workerContainers);
        if (skep) {
            assertThat(databaseContainers()).hasSize(1);
        } else {
            // A Docker manager that has just started lists the tasks as it had stored them.
            Await.untilMatches("db has one container", SETTLED, this::databaseContainers, all -> all.size() == 1);
        }
        assertThat(inDatabase(
                        "head -n 1 /data/link; stat -c \"%u:%g %a %h\" /data/rows; cat /run/secrets/password /colour"))
                .isEqualTo("before\n12:34 640 2\nhunter2blue");
        long start = System.nanoTime();
        List<String> names = hosts.stream().map(DebianHost::name).toList();
        Await.untilEquals(
                "db reaches every node over the overlay",
                skep ? OVERLAY_RETURNS : SETTLED,
                names,
                () -> inDatabase("for ip in $(nslookup -type=a tasks.each | grep -o \"10\\.9\\.0\\.[0-9]*\"); do"
                                + " timeout 2 wget -qO- http://$ip/name || true; done | sort")
                        .lines()
                        .toList());
        System.out.printf("the overlay network was whole after %.1f s%n", (System.nanoTime() - start) / 1e9);
        if (!skep) {
            assertStandaloneContainers();
        }
        List<DebianHost> balancers = Files.exists(Path.of("/proc/net/ip_vs")) ? hosts : skep ? managers : List.of();
        if (balancers.contains(managers.getLast())) {
            Await.untilEquals(
                    "db reaches web at its virtual IP",
                    SETTLED,
                    workers.getFirst().name(),
                    () -> inDatabase("timeout 2 wget -qO- http://web/name || true"));
        }
        for (DebianHost host : balancers) {
            Await.untilEquals(
                    "the mesh of " + host.name() + " reaches every node",
                    SETTLED,
                    names,
                    () -> Shell.run(
                                    "bash",
                                    "-c",
                                    "for i in {1..24}; do curl -sm 2 --noproxy '*' $0:8081/name; done | sort -u",
                                    host.address())
                            .lines());
        }
    }

    private void assertStandaloneContainers() {
        DebianHost host = managers.getLast();
        assertThat(host.shell("docker inspect --format '{{.State.Status}} {{.HostConfig.RestartPolicy.Name}}'"
                                + " kept kept-sidecar stopped")
                        .lines())
                .containsExactly("running always", "running unless-stopped", "exited unless-stopped");
        Await.untilEquals(
                "a standalone container reaches web",
                SETTLED,
                workers.getFirst().name(),
                () -> host.shell("docker exec kept-sidecar timeout 2 wget -qO- http://tasks.web/name || true")
                        .expect());
    }

    private void awaitServices() {
        String all = hosts.size() + "/" + hosts.size();
        Await.until(
                "all services run",
                SETTLED,
                () -> first().shell("docker service ls --format '{{.Name}} {{.Replicas}}'")
                        .lines()
                        .containsAll(List.of("db 1/1", "each " + all, "front 1/1", "web 1/1")),
                this::diagnostics);
    }

    private String workerContainers() {
        return workers.stream()
                .map(worker -> worker.shell("docker inspect --format '{{.Id}} {{.State.Pid}} {{.State.StartedAt}}'"
                                + " $(docker ps -q -f name=^web -f name=^front -f name=^each -f name=^alone) | sort")
                        .expect())
                .collect(Collectors.joining("\n"));
    }

    private String diagnostics() {
        return first().shell("timeout 9 docker node ls; timeout 9 docker service ps --no-trunc web each db")
                        .out()
                + hosts.stream()
                        .map(host -> host.name() + ":\n"
                                + host.shell("journalctl -o cat -u skepd -u docker -n 20 | cut -c 1-300")
                                        .out())
                        .collect(Collectors.joining("\n"));
    }

    @Override
    public void close() {
        lab.close();
    }
}
